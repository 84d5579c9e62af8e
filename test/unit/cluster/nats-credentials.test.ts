import { writeFileSync } from 'node:fs'
import { nkeys } from '@nats-io/transport-node'
import { afterAll, expect, it } from 'vitest'
import { parseNatsAddresses } from '../../../cluster/nats/address.ts'
import { authenticator, credentialsOfFile } from '../../../cluster/nats/credentials.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const user = nkeys.createUser()
const seed = Buffer.from(user.getSeed()).toString()
const block = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`

it.each([
  ['a seed', seed],
  ['a seed and its public key', `${seed}\n${user.getPublicKey()}\n`],
  ['a JWT and a seed', block('NATS USER JWT', 'a.b.c') + block('USER NKEY SEED', seed)],
])('reads %s, also as Windows saves it', (_, text) => {
  const marked = `\ufeff${text.replaceAll('\n', '\r\n')}`
  for (const content of [text, text.trim(), marked, Buffer.from(marked, 'utf16le')]) {
    writeFileSync(`${path}/user`, content)
    expect(authenticator(credentialsOfFile(`${path}/user`))!('nonce')).toMatchObject({ nkey: user.getPublicKey() })
  }
})

it('refuses an address that the client would take for another machine', () => {
  expect(() => parseNatsAddresses('nats://u:p@010.0.0.1')).toThrow('without leading zeros')
})
