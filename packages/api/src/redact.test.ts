import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withoutEndpointPassword, withoutLikelySecret, withoutUrlPasswords } from './redact.ts'

for (const [text, shown = text] of [
  ['dial http://u:p@a:1: refused', 'dial http://u:<redacted>@a:1: refused'],
  ['http://a:1,https://u:p/@,x@b:2', 'http://a:1,https://u:<redacted>@b:2'],
  ['http://a:1,unix://@abstract'],
  ['http://a:2379/v2/keys/bob@example.com'],
  ['http://[::1]:2379/v2/keys/a@b'],
  ['etcd@a=http://a:2380,etcd@b=http://b:2380'],
  ['{"url":"http://a:1","key":"user:bob@example.com"}'],
]) {
  void test(`${text} is printed as ${shown}`, () => assert.equal(withoutUrlPasswords(text!), shown))
}

for (const [name, value, shown = value] of [
  ['ETCD_JOIN_PSSWORD', 'p', '<redacted>'],
  ['ETCDCTL_USERNAME', 'root:1234', 'root:<redacted>'],
  ['ETCD_PROXY_URL', 'http://u:a b@c:1', 'http://u:<redacted>@c:1'],
  ['ETCD_OPTS', '--name a --join-password p', '<redacted>'],
  ['ETCD_URL', 'http://[::1]:2379/a@b'],
  ['ETCD_HOSTS', 'a:2379,b:2379'],
  ['ETCD_PORT', 'tcp://10.0.0.1:2379'],
  ['ETCDCTL_WATCH_KEY', 'foo'],
]) {
  void test(`${name}=${value} is printed with ${shown}`, () =>
    assert.equal(withoutLikelySecret(name!, value!), shown))
}

for (const [endpoint, shown = endpoint] of [
  ['u:7,]@x@h:2379', 'u:<redacted>@h:2379'],
  ['https://u:p@h/a@b', 'https://u:<redacted>@h/a@b'],
  ['https://h/t:prod/u@x'],
  ['unix:a:b@c'],
]) {
  void test(`the endpoint ${endpoint} becomes ${shown}`, () =>
    assert.equal(withoutEndpointPassword(endpoint!), shown))
}
