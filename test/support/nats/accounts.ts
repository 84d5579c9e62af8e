// What `nsc` makes for a NATS with accounts: keys of an operator, an account and a user, tokens signed by them,
// and the user's credentials file.
import { nkeys } from '@nats-io/transport-node'

type Key = ReturnType<typeof nkeys.createUser>
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

function token(by: Key, subject: Key, name: string, nats: Record<string, unknown>, expiresAtMs?: number): string {
  const part = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const claims = {
    jti: `${name}${Math.random()}`,
    iat: Math.floor(Date.now() / 1000),
    iss: by.getPublicKey(),
    sub: subject.getPublicKey(),
    name,
    ...(expiresAtMs === undefined ? {} : { exp: Math.floor(expiresAtMs / 1000) }),
    nats: { version: 2, ...nats },
  }
  const signed = `${part({ typ: 'JWT', alg: 'ed25519-nkey' })}.${part(claims)}`
  return `${signed}.${Buffer.from(by.sign(Buffer.from(signed))).toString('base64url')}`
}

export interface NatsAccounts {
  /** Lines for the servers' configuration. */
  readonly config: string
  /** A `.creds` file. */
  credentials(expiresAtMs?: number): string
}

export function natsAccounts(): NatsAccounts {
  const operator = nkeys.createOperator()
  const account = nkeys.createAccount()
  const system = nkeys.createAccount()
  const jetstream = { mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 }
  const limits = { subs: -1, data: -1, payload: -1, imports: -1, exports: -1, wildcards: true, conn: -1, leaf: -1 }
  const accounts = [
    [account, token(operator, account, 'promhive', { type: 'account', limits: { ...limits, ...jetstream } })],
    [system, token(operator, system, 'SYS', { type: 'account', limits })],
  ] as const
  return {
    config: [
      `operator: ${token(operator, operator, 'test', { type: 'operator', system_account: system.getPublicKey() })}`,
      `system_account: ${system.getPublicKey()}`,
      'resolver: MEMORY',
      `resolver_preload: { ${accounts.map(([key, jwt]) => `${key.getPublicKey()}: "${jwt}"`).join(', ')} }`,
    ].join('\n'),
    credentials(expiresAtMs) {
      const user = nkeys.createUser()
      const jwt = token(
        account,
        user,
        'node',
        { type: 'user', subs: -1, data: -1, payload: -1, pub: {}, sub: {} },
        expiresAtMs,
      )
      return [
        '-----BEGIN NATS USER JWT-----',
        jwt,
        '------END NATS USER JWT------',
        '',
        '-----BEGIN USER NKEY SEED-----',
        text(user.getSeed()),
        '------END USER NKEY SEED------',
        '',
      ].join('\n')
    },
  }
}
