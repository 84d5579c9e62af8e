// One process has one environment, so after the move each service also has the other's variables. This refuses those
// that would change how the other one logs in or connects: the comparison after the move sends no notification, and
// would not notice.
import { refusal } from './plan.ts'

/** `configuration` is the text of its files, without comments. */
type Service = Readonly<{ unit: string; variables: Readonly<Record<string, string>>; configuration: string }>

/** Variables, and the keys of a configuration that make a service read them. */
const readers: readonly Readonly<{ variable: RegExp; key: RegExp }>[] = [
  { variable: /^AWS_/, key: /\b(sigv4|sns_configs|(aws|ec2|ecs|elasticache|lightsail|mq|msk|rds)_sd_configs)\b/ },
  { variable: /^(AZURE|IDENTITY)_/, key: /\b(azuread|azure_sd_configs)\b/ },
  { variable: /^(GCE|GOOGLE)_/, key: /\b(google_iam|gce_sd_configs)\b/ },
  {
    variable: /^(https?|no)_proxy$/i,
    key: /\b(proxy_from_environment|use_aws_http_client)(?=["']? *: *(true|yes|on))/i,
  },
  {
    variable: /^(https?|no)_proxy$/i,
    key: /\b(azuread|google_iam|kubeconfig_file|remote_write(?=[^]*\bsigv4)|(azure|gce|ovhcloud)_sd_configs)\b/,
  },
  // Jobs, hosts and namespaces often have this name too
  { variable: /^(https?|no)_proxy$/i, key: /(?<![\w./-])(tracing)["']? *:[\s{]/ },
]

/** Returns a line of the plan for each service whose variables are new to the other one. */
export function checkSharedVariables(services: readonly Service[]): string[] {
  const lines: string[] = []
  for (const owner of services) {
    for (const other of services) {
      const names = Object.keys(owner.variables).filter((name) => !Object.hasOwn(other.variables, name))
      for (const name of names) {
        const affected = affectedBy(name, names, other)
        if (affected !== null)
          throw refusal(
            `only ${owner.unit} has $${name}. In one process, it would also apply to ${affected} of ${other.unit}. ` +
              'Set it in both units and restart them, or give --keep-alertmanager',
          )
      }
      if (names.length > 0)
        lines.push(`Only ${owner.unit} has ${names.join(', ')}, which will also apply to the work of ${other.unit}.`)
    }
  }
  return lines
}

/** The part of the service that the variable changes; null if none. @param newNames all that the service would gain. */
function affectedBy(name: string, newNames: readonly string[], { variables, configuration }: Service): string | null {
  // One of the two variables adds to the system's authorities, and both together replace them
  const names = [...newNames, ...Object.keys(variables)]
  if (name.startsWith('SSL_CERT_') && names.includes('SSL_CERT_FILE') && names.includes('SSL_CERT_DIR'))
    return 'the TLS connections'

  // With this variable, SNS uses AWS' own client, and so the proxy
  if (/_proxy$/i.test(name) && 'AWS_CA_BUNDLE' in variables && configuration.includes('sns_configs'))
    return 'sns_configs'

  const keys = readers
    .filter(({ variable }) => variable.test(name))
    .flatMap(({ key }) => key.exec(configuration)?.[1] ?? [])
  return keys[0] ?? null
}
