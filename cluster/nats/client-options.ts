// Translates Promhive's settings for NATS into the options of NATS' client.
import { defaultTlsOptions } from '../../src/core/model/http-options.ts'
import { CredentialFiles } from '../../src/core/ports/node/net/files.ts'
import { TlsSource } from '../../src/core/ports/node/net/tls.ts'
import type { ManagedServers, NatsOptions } from './options.ts'
import { authenticator } from './credentials.ts'
import { hiveNames } from './names.ts'
import type { ConnectOptions } from './transport.ts'

/** For one attempt to connect to one server. */
const connectTimeoutMs = 5000
const unlimitedAttempts = -1

export function clientOptions(options: NatsOptions): ConnectOptions {
  const { managed } = options
  const auth = authenticator(options.credentials)
  const { ca: caFile = '', cert: certFile = '', key: keyFile = '' } = options.tls ?? {}
  const tls = new TlsSource({ ...defaultTlsOptions, caFile, certFile, keyFile }, new CredentialFiles())

  return {
    servers: [...options.servers],
    name: options.name,
    inboxPrefix: hiveNames(options.hive).inbox,
    timeout: connectTimeoutMs,
    // If the connection dies without being closed, these pings detect that within 15 s
    pingInterval: 5000,
    maxPingOut: 2,
    // Reconnects for ever, also after rejected credentials, which the operator may renew
    maxReconnectAttempts: unlimitedAttempts,
    reconnectTimeWait: 500,
    ignoreAuthErrorAbort: true,
    noAsyncTraces: true,
    ...(auth === null ? {} : { authenticator: auth }),
    // An empty `tls` only demands TLS. transport.ts takes the certificates from `tlsSettings`, for each connection
    ...(options.tls === null ? {} : { tls: {} }),
    tlsSettings: () => tls.current().options,
    ...(managed !== undefined && managedConnection(managed)),
  }
}

/** For servers that the hive runs itself: always TLS, and only the given addresses, in their order of preference. */
function managedConnection(managed: ManagedServers) {
  // The certificate changes whenever the hive replaces its servers, so it is read for each connection
  const tlsSettings = () => new TlsSource(managed.current().tls, new CredentialFiles()).current().options
  return { tls: {}, tlsSettings, isTlsFirst: true, noRandomize: true, ignoreClusterUpdates: true }
}
