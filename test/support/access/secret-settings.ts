// Finds all secrets and URLs in the schema of a file, and makes small files that have a marker in one of them.
import { Secret } from '../../../src/core/base/secret.ts'
import { DumpMap } from '../../../src/core/schema/dump.ts'

const names: string[] = []
/** A marker is a UUID, because some secrets must be one. Its end identifies the setting. */
export const markerOf = (name: string) => `5ec2e700-0000-4000-8000-${String(names.push(name) - 1).padStart(12, '0')}`
export const userinfoOf = (name: string) => `me@corp.example:${markerOf(name)}@`

/** The settings whose markers are in a text, each with the text before it. */
export function leaksIn(text: string): string[] {
  const leaks = new Map()
  for (const { 1: number, index } of text.matchAll(/5ec2e700-0000-4000-8000-(\d{12})/gi))
    leaks.set(names[Number(number)], text.slice(Math.max(0, index - 100), index))
  return Array.from(leaks, ([name, before]) => `${name}: ${before}`)
}

const uuid = '11111111-2222-3333-4444-555555555555'

/** By key: alternatives for what a section needs to be valid. */
function requirementsOf(host: string) {
  const url = `http://${host}/path`
  const aws = { region: 'eu-west-2', access_key: 'a', secret_key: 's' }
  const each = (keys, suffix, needs) => Object.fromEntries(keys.split(' ').map((key) => [key + suffix, needs]))
  const bucket = { bucket: 'b', endpoint: host }
  const openstack = { role: 'instance', region: 'r', identity_endpoint: url }
  return {
    scrape_configs: { job_name: 'j', static_configs: [{ targets: [host] }] },
    alertmanagers: { static_configs: [{ targets: [host] }] },
    ...each('remote_write remote_read http_sd_configs webhook_configs webhook_outputs', '', { url }),
    tracing: { endpoint: host, client_type: 'http', insecure: true, sampling_fraction: 1 },
    basic_auth: { username: 'u' },
    oauth2: { client_id: 'c', token_url: url },
    ...each('tls_config smtp_tls_config', '', { cert: 'c' }),
    sigv4: aws,
    oauth: { client_id: uuid, tenant_id: 't' },
    certificate: { client_id: uuid, tenant_id: 't', certificate_path: '/c' },
    ...each('ec2 ecs elasticache lightsail mq msk rds outscale', '_sd_configs', aws),
    ...each('consul eureka kuma nomad', '_sd_configs', { server: url }),
    ...each('nerve serverset', '_sd_configs', { servers: [host], paths: ['/p'] }),
    aws_sd_configs: { ...aws, role: 'ec2' },
    azure_sd_configs: { subscription_id: 's', tenant_id: 't', client_id: 'c', client_secret: 's' },
    docker_sd_configs: { host: url },
    dockerswarm_sd_configs: { host: url, role: 'tasks' },
    hetzner_sd_configs: { role: 'hcloud' },
    ionos_sd_configs: { datacenter_id: 'd' },
    kubernetes_sd_configs: { role: 'node', api_server: url },
    marathon_sd_configs: { servers: [url] },
    oci_sd_configs: { region: 'r', tenancy: 't', user: 'u', fingerprint: 'f', key_file: '/k' },
    openstack_sd_configs: { ...openstack, username: 'u', password: 'p', project_name: 'p', domain_name: 'd' },
    ovhcloud_sd_configs: {
      endpoint: url,
      application_key: 'a',
      application_secret: 's',
      consumer_key: 'c',
      service: 'vps',
    },
    puppetdb_sd_configs: { url, query: 'q' },
    scaleway_sd_configs: { role: 'instance', project_id: uuid, access_key: 'SCW00000000000000000', secret_key: uuid },
    stackit_sd_configs: [
      { project: 'p', endpoint: url, bearer_token: 't' },
      { project: 'p', endpoint: url },
    ],
    triton_sd_configs: { account: 'a', dns_suffix: 'd', endpoint: host },
    uyuni_sd_configs: { server: url, username: 'u', password: 'p' },
    receivers: { name: 'r' },
    ...each('dingtalk discord googlechat mattermost msteams msteamsv2', '_configs', { webhook_url: url }),
    email_configs: { to: 'a@b', from: 'a@b', smarthost: host },
    incidentio_configs: [{ url, alert_source_token: 't' }, { url }],
    jira_configs: { api_url: url, project: 'p', issue_type: 'i' },
    opsgenie_configs: { api_key: 'k' },
    pagerduty_configs: { routing_key: 'k' },
    pushover_configs: { user_key: 'u', token: 't' },
    rocketchat_configs: { token: 't', token_id: 'i' },
    slack_configs: [{ api_url: url }, { app_token: 't' }],
    actions: { type: 'button', text: 't' },
    sns_configs: { topic_arn: 'arn:aws:sns:eu-west-2:1:t', sigv4: aws },
    telegram_configs: { bot_token: 't', chat_id: 1 },
    victorops_configs: { api_key: 'k', routing_key: 'r' },
    webex_configs: [{ room_id: 'r', http_config: { authorization: { credentials: 'c' } } }, { room_id: 'r' }],
    wechat_configs: { api_secret: 's', corp_id: 'c' },
    kafka_outputs: { name: 'n', brokers: [host], topic: 't' },
    S3: { ...bucket, access_key: 'a', secret_key: 's', trace: { enable: true } },
    ...each('BOS OBS', '', { ...bucket, access_key: 'a', secret_key: 's' }),
    COS: { endpoint: host, secret_id: 'i', secret_key: 's' },
    ALIYUNOSS: { ...bucket, access_key_id: 'a', access_key_secret: 's' },
    GCS: { bucket: 'b' },
    AZURE: [{ storage_account_key: 'a2V5' }, { az_tenant_id: 't', client_id: 'c' }, {}].map((login) => ({
      container: 'c',
      storage_account: 'a',
      ...login,
    })),
    SWIFT: { container_name: 'c', auth_url: `${url}/v3`, username: 'u', password: 'p' },
    OCI: {
      bucket: 'b',
      provider: 'raw',
      tenancy_ocid: 't',
      user_ocid: 'u',
      region: 'r',
      fingerprint: 'f',
      privatekey: 'k',
    },
  }
}

const urlKey = /(url|endpoint|servers?|^host|issuer)$/

/** `values` are the ways to write a section with this setting. Not all of them are valid. */
type Setting = { name: string; values: unknown[] }

/** @param host is in all URLs that a section needs. Services with default addresses keep them. */
export function secretSettings(root, rootKey: string, host: string): Setting[] {
  const requirements = requirementsOf(host)
  function walk(schema, key: string, name: string): Setting[] {
    const wrapped = (settings, wrap) => settings.map((one) => ({ name: one.name, values: one.values.flatMap(wrap) }))
    if (schema.fields !== undefined)
      return Object.entries(schema.fields).flatMap(([child, field]) =>
        wrapped(walk(field.schema, child, `${name}.${child}`), (value) =>
          [requirements[key] ?? {}].flat().map((needs) => ({
            ...needs,
            ...(child === 'proxy_connect_header' && { proxy_url: `http://${host}` }),
            [child]: needs[child]?.constructor === Object ? { ...needs[child], ...value } : value,
          })),
        ),
      )
    const zero = schema.zero()
    if (schema.item !== undefined) {
      const empty = schema.print(zero)
      return wrapped(walk(schema.item, key, name), (value) => [
        Array.isArray(empty) ? [value] : empty instanceof DumpMap ? { 'X-Key': value } : value,
      ])
    }
    const urls = (path) =>
      ['http://', '', 'ftp://'].map((scheme) => scheme + userinfoOf(name) + host + (scheme && path))
    if (key === 'storage_connection_string')
      return [{ name, values: [`BlobEndpoint=http://${host};SharedAccessSignature=sig=${markerOf(name)}`] }]
    if (zero instanceof Secret)
      return [{ name, values: urlKey.test(key) ? urls(`/${markerOf(name)}`) : [markerOf(name)] }]
    return zero === '' && urlKey.test(key) ? [{ name, values: urls('') }] : []
  }
  return walk(root, rootKey, rootKey)
}

/** One prometheus.yml with the jobs, Alertmanagers and remote storages of many, and a rule file `rules.yml`. */
export function joinedConfig(files, interval: string) {
  const all = (key, more) => files.flatMap((file) => file[key] ?? []).map((one, i) => ({ ...one, ...more(`n${i}`) }))
  return {
    global: { scrape_interval: interval, evaluation_interval: interval },
    rule_files: ['rules.yml'],
    scrape_configs: all('scrape_configs', (job_name) => ({ job_name })),
    remote_write: all('remote_write', (name) => ({
      name,
      queue_config: { batch_send_deadline: '1s', min_backoff: '5s' },
    })),
    remote_read: all('remote_read', (name) => ({ name, read_recent: true })),
    alerting: { alertmanagers: files.flatMap((file) => file.alerting?.alertmanagers ?? []) },
  }
}
export const firingRules = 'groups: [{name: g, rules: [{alert: A, expr: vector(1)}]}]'
