// The names are those in etcd-env.sh and libetcd.sh of Bitnami's images for etcd 3.5 and 3.6.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { variableOf } from './environment.ts'
import { flagTable } from './flag-table.ts'
import { parseServerArguments } from './server-arguments.ts'

const names = (text: string): string[] => text.split(/\s+/).map((name) => `ETCD_${name}`)

const ofEtcd =
  names(`NAME LOG_LEVEL LISTEN_CLIENT_URLS ADVERTISE_CLIENT_URLS INITIAL_CLUSTER INITIAL_CLUSTER_STATE
  LISTEN_PEER_URLS INITIAL_ADVERTISE_PEER_URLS INITIAL_CLUSTER_TOKEN AUTO_TLS CERT_FILE KEY_FILE TRUSTED_CA_FILE
  CLIENT_CERT_AUTH PEER_AUTO_TLS`)
const ofScripts =
  names(`SNAPSHOTS_DIR SNAPSHOT_HISTORY_LIMIT INIT_SNAPSHOTS_DIR CLUSTER_DOMAIN START_FROM_SNAPSHOT
  DISASTER_RECOVERY ON_K8S INIT_SNAPSHOT_FILENAME PREUPGRADE_START_DELAY DISABLE_STORE_MEMBER_ID DISABLE_PRESTOP
  EXTRA_AUTH_FLAGS`)
const internal = names(`BASE_DIR VOLUME_DIR BIN_DIR CONF_DIR DEFAULT_CONF_DIR TMP_DIR NEW_MEMBERS_ENV_FILE
  DAEMON_USER DAEMON_GROUP ACTIVE_ENDPOINTS PID_FILE`)

function hintOf(variable: string, value = 'x'): unknown {
  const { notes } = parseServerArguments([], { [variable]: value }, () => '')
  const { fields } = notes.find(({ message }) => message === 'unrecognized environment variable')!
  return fields['advice'] ?? fields['did-you-mean']
}

void test("the variables of Bitnami's scripts get no hint", () => {
  for (const variable of [...ofScripts, ...ofScripts.map((name) => `${name}_FILE`), ...internal])
    assert.equal(hintOf(variable), undefined, variable)
})

void test("etcd's own variables, which the image exports empty, get no hint", () => {
  for (const variable of [...ofEtcd, 'ETCD_CONFIG_FILE'])
    assert.equal(hintOf(variable, ''), undefined, variable)
})

void test('a variable that names a file with the value is not just renamed', () => {
  for (const variable of ofEtcd)
    assert.equal(
      hintOf(`${variable}_FILE`),
      `use ${variable}, which takes the setting itself, and not a file that contains it`,
    )
})

void test("the image's configuration file leads to ours", () => {
  assert.equal(hintOf('ETCD_CONF_FILE'), 'ETCD_CONFIG_FILE')
})

void test('ETCD_CFG_ variables lead to the same setting', () => {
  const inClientSection = /^client-(cert|key)-file$/
  for (const { name } of flagTable.filter((row) => row.name !== 'version')) {
    const meant = inClientSection.test(name) ? name.replace('client-', '') : name
    assert.equal(hintOf(variableOf(`cfg-${name}`)), variableOf(meant))
  }
  assert.equal(hintOf('ETCD_CFG_CLIENT_TRUSTED_CA_FILE'), 'ETCD_TRUSTED_CA_FILE')
  assert.equal(hintOf('ETCD_CFG_CA_FILE'), undefined)
})
