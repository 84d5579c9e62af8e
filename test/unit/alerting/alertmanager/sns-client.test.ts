import { expect, it } from 'vitest'
import { snsClient } from '../../../../src/alerting/alertmanager/receivers/integrations/sns.ts'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../../../src/core/model/http-options.ts'

it("AWS' own client takes TLS and proxies of http_config, and the authorities of AWS_CA_BUNDLE", () => {
  const authorization = { type: 'Bearer', credentials: 'x', credentialsFile: '' }
  const http = { ...defaultHttpClientOptions, followRedirects: false, authorization, proxyUrl: 'http://proxy' }
  const client = (use_aws_http_client: boolean, bundle?: string, more: object = {}) =>
    snsClient(
      { use_aws_http_client } as Parameters<typeof snsClient>[0],
      { ...http, ...more },
      { AWS_CA_BUNDLE: bundle },
    )
  expect(client(false)).toEqual(http)
  const own = { ...defaultHttpClientOptions, proxyUrl: 'http://proxy' }
  expect(client(true)).toEqual(own)
  expect(client(false, '/ca.pem')).toEqual({ ...own, tls: { ...defaultTlsOptions, caFile: '/ca.pem' } })
  const tls = { ...defaultTlsOptions, ca: 'PEM' }
  expect(client(true, '/ca.pem', { tls })).toEqual({ ...own, tls })
  expect(client(true, '', { proxyUrl: undefined }).proxyFromEnvironment).toBe(true)
  expect(client(false, '', { proxyUrl: undefined }).proxyFromEnvironment).toBeUndefined()
})
