// Whether Promhive can read the configuration and its secrets after `promhive migrate`.
import { chmodSync, writeFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { checkNamedFiles } from '../../../src/cli/migrate/named-files.ts'
import { privateFilesOf } from '../../../src/cli/migrate/private-files.ts'
import { toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { nodeHost } from '../../../src/core/ports/node/host.ts'
import { temporaryDirectory } from '../../support/processes.ts'

function check(original: string, copy: string): void {
  const serviceWith = (text: string) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    writeFileSync(`${path}/prometheus.yml`, text)
    return { configFile: `${path}/prometheus.yml`, account: { uid: 0, gid: 0, groups: [] } }
  }
  checkNamedFiles(nodeHost(toolPorts), serviceWith(original), serviceWith(copy))
}

// Only root can act as a service's user
describe.runIf(process.getuid?.() === 0)('a copy of the configuration in another directory', () => {
  it.each([
    { name: 'a new secret', original: '{}', copy: 'password_file: /missing/password' },
    { name: 'a secret with a relative path', original: 'key_file: key', copy: 'key_file: key' },
  ])('is refused if $name is missing', ({ original, copy }) => {
    expect(() => check(original, copy)).toThrow('which does not exist')
  })

  it.each([
    { name: 'a readable secret', original: '{}', copy: 'password_file: /dev/null' },
    { name: 'a secret that was missing before', original: 'key_file: /missing/key', copy: 'key_file: /missing/key' },
    { name: 'a label', original: '{}', copy: 'static_configs: [{ labels: { cert_file: a.pem } }]' },
    { name: 'an external label', original: '{}', copy: 'global: { external_labels: { key_file: a } }' },
    { name: 'a URL parameter', original: '{}', copy: 'params: { ca_file: [a.pem] }' },
    { name: 'a new log', original: '{}', copy: 'query_log_file: /missing/queries.log' },
  ])('may name $name', ({ original, copy }) => {
    expect(() => check(original, copy)).not.toThrow()
  })
})

it.each([
  { name: 'a private file', mode: 0o600, gid: 900, isOpened: true },
  { name: 'a file that its group can read', mode: 0o640, gid: 900, isOpened: false },
  { name: 'a file of a user in nogroup', mode: 0o600, gid: 65_534, isOpened: false },
])("opens $name to the Alertmanager's group: $isOpened", ({ mode, gid, isOpened }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(`${path}/a.yml`, '')
  chmodSync(`${path}/a.yml`, mode)
  chmodSync(path, 0o755)

  const owner = { uid: process.getuid!(), gid, groups: [] }
  expect(privateFilesOf(`${path}/a.yml`, owner, { ...owner, uid: owner.uid + 1 })).toMatchObject(
    isOpened ? [{ mode }] : [],
  )
})
