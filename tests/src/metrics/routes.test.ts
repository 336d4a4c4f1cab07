// Every address at which there are metrics.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, get } from 'node:http'
import { connect } from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, ServerProcess, freeAfter, ourServer, reservePort } from '@etcd-ts/testkit'
import { startProxy } from '../common/proxies.ts'
import { Scrape } from './scrape.ts'

/** Fetches the metrics, and checks that they have the requested encoding. */
async function scrape(url: string, encoding: 'gzip' | undefined): Promise<Scrape> {
  const request = get(url, { agent: false, headers: encoding && { 'accept-encoding': encoding } })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  const body = await buffer(response)
  assert.equal(response.headers['content-encoding'], encoding)
  assert.equal(response.headers.vary, 'Accept-Encoding')
  return new Scrape(String(encoding === undefined ? body : gunzipSync(body)))
}

void test('members and proxies count a put, and compress their metrics when asked', async (t) => {
  const metricsUrl = `http://127.0.0.1:${await reservePort(t)}`
  const member = await ServerProcess.start(t, { flags: [`--listen-metrics-urls=${metricsUrl}`] })
  const { address } = await startProxy(t, ourServer(), [
    'grpc-proxy',
    'start',
    `--endpoints=${member.endpoint}`,
  ])
  const client = new GrpcClient(address)
  freeAfter(t, () => client.close())
  await client.call(etcdserverpb.KVService.Put, { key: Buffer.from('key') })

  const puts = (metrics: Scrape): number => metrics.sum('grpc_server_handled_total', '"OK",grpc_method="Put"')
  for (const base of [member.clientUrl, metricsUrl, `http://${address}`, `http://${address}/proxy`]) {
    for (const encoding of ['gzip', undefined] as const) {
      const metrics = await scrape(`${base}/metrics`, encoding)
      assert.equal(puts(metrics), 1, base)
      assert.equal(metrics.types.has('etcd_server_has_leader'), !base.endsWith('/proxy'), base)
    }
  }

  const session = connect(member.clientUrl)
  freeAfter(t, () => session.destroy())
  const body = await buffer(session.request({ ':path': '/metrics', 'accept-encoding': 'gzip' }))
  assert.equal(puts(new Scrape(String(gunzipSync(body)))), 1)
})
