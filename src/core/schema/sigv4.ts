import type { SigV4Options } from '../model/http-options.ts'
import { quote } from '../model/labels.ts'
import { plainOptions } from './plain-options.ts'
import { bool, field, map, secret, struct, text } from './schema.ts'
import type { ValueOf } from './schema.ts'

const sessionNames = /^[\w+=,.@-]{2,64}$/
const tagKeyBytesMax = 128
const tagValueBytesMax = 256

/**
 * AWS request signing for Alertmanagers and remote write. 'sigv4.plain' is the Go type that Prometheus' errors name.
 * `report` takes the key that a problem concerns, or null for the whole section.
 * @see github.com/prometheus/sigv4
 */
export const sigv4Config = struct(
  'sigv4.plain',
  {
    region: field(text()),
    access_key: field(text()),
    secret_key: field(secret()),
    profile: field(text()),
    role_arn: field(text()),
    external_id: field(text()),
    session_name: field(text()),
    tags: field(map(text())),
    use_fips_sts_endpoint: field(bool()),
    service_name: field(text()),
  },
  {
    check(value, report) {
      const hasAccessKey = value.access_key !== ''
      const hasSecretKey = !value.secret_key.isEmpty
      if (hasAccessKey !== hasSecretKey) {
        report(
          null,
          'must provide a AWS SigV4 Access key and Secret Key if credentials are specified in the SigV4 config',
        )
      }

      const { session_name: session, tags } = value
      const hasRole = value.role_arn !== ''
      if (value.external_id !== '' && !hasRole) report('external_id', 'external_id can only be used with role_arn')
      if (session !== '' && !hasRole) report('session_name', 'session_name can only be used with role_arn')
      else if (session !== '' && !sessionNames.test(session))
        report(
          'session_name',
          `session_name must match ${sessionNames.source} (2-64 alphanumeric and +=,.@- characters)`,
        )

      if (Object.keys(tags).length > 0 && !hasRole) report('tags', 'tags can only be used with role_arn')
      for (const [key, tagValue] of Object.entries(tags)) {
        if (key === '') report('tags', 'tag key must not be empty')
        if (Buffer.byteLength(key) > tagKeyBytesMax)
          report('tags', `tag key ${quote(key)} exceeds maximum length of ${tagKeyBytesMax}`)
        if (Buffer.byteLength(tagValue) > tagValueBytesMax)
          report('tags', `tag value for key ${quote(key)} exceeds maximum length of ${tagValueBytesMax}`)
      }
    },
  },
)

/** Converts the keys to camel case. */
export const toSigV4Options = (value: ValueOf<typeof sigv4Config>): SigV4Options => Object.freeze(plainOptions(value))
