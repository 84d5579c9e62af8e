// After `promhive migrate`, one process does the work of both Prometheus and Alertmanager, so each gets the other's
// environment variables. This refuses the move if a variable of one would change how the other logs in or connects. The
// comparison after the move would not notice that, because it sends no notification.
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
  // `tracing` counts only as a key, because jobs, hosts and namespaces often have this name too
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

/**
 * The part of a service that the variable `name` would affect; null if none.
 * @param newNames all variables that the service would gain.
 */
function affectedBy(name: string, newNames: readonly string[], { variables, configuration }: Service): string | null {
  // SSL_CERT_FILE or SSL_CERT_DIR alone adds to the system's trusted certificates. Both together replace them
  const names = [...newNames, ...Object.keys(variables)]
  if (name.startsWith('SSL_CERT_') && names.includes('SSL_CERT_FILE') && names.includes('SSL_CERT_DIR'))
    return 'the TLS connections'

  // With AWS_CA_BUNDLE, SNS uses AWS' own client, which follows the proxy variables
  if (/_proxy$/i.test(name) && 'AWS_CA_BUNDLE' in variables && configuration.includes('sns_configs'))
    return 'sns_configs'

  // The first group of a pattern is the key to name in the message
  const keys = readers
    .filter(({ variable }) => variable.test(name))
    .flatMap(({ key }) => key.exec(configuration)?.[1] ?? [])
  return keys[0] ?? null
}
