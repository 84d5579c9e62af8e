// After `promhive migrate`, one process does the work of both Prometheus and Alertmanager, so each gets the other's
// environment variables. This refuses the move if a variable of one would change how the other logs in or connects. The
// comparison after the move would not notice that, because it sends no notification.
import { refusal } from './plan.ts'

/** `configuration` is the text of its files, without comments. */
type Service = Readonly<{ unit: string; variables: Readonly<Record<string, string>>; configuration: string }>

const proxyVariable = /^(https?|no)_proxy$/i

/**
 * Variables, and the keys of a configuration that make a service read them. The first group of `key` captures the key
 * to name in a message.
 */
const variableUses: readonly Readonly<{ variable: RegExp; key: RegExp }>[] = [
  // Logins to clouds
  { variable: /^AWS_/, key: /\b(sigv4|sns_configs|(aws|ec2|ecs|elasticache|lightsail|mq|msk|rds)_sd_configs)\b/ },
  { variable: /^(AZURE|IDENTITY)_/, key: /\b(azuread|azure_sd_configs)\b/ },
  { variable: /^(GCE|GOOGLE)_/, key: /\b(google_iam|gce_sd_configs)\b/ },

  // Switches that make a client follow the proxy variables, if they are turned on
  { variable: proxyVariable, key: /\b(proxy_from_environment|use_aws_http_client)(?=["']? *: *(true|yes|on))/i },

  // Settings that follow the proxy variables without a switch. `remote_write` counts only if `sigv4` comes after it
  {
    variable: proxyVariable,
    key: /\b(azuread|google_iam|kubeconfig_file|remote_write(?=[^]*\bsigv4)|(azure|gce|ovhcloud)_sd_configs)\b/,
  },
  // `tracing` counts only as a key, because jobs, hosts and namespaces often have this name too
  { variable: proxyVariable, key: /(?<![\w./-])(tracing)["']? *:[\s{]/ },
]

/** Returns a line of the plan for each service whose variables are new to the other one. */
export function checkSharedVariables(services: readonly Service[]): string[] {
  const lines: string[] = []
  for (const owner of services) {
    for (const other of services) {
      const names = Object.keys(owner.variables).filter((name) => !Object.hasOwn(other.variables, name))
      for (const name of names) {
        const affectedPart = findAffectedPart(name, names, other)
        if (affectedPart !== null)
          throw refusal(
            `only ${owner.unit} has $${name}. ` +
              `In one process, it would also apply to ${affectedPart} of ${other.unit}. ` +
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
function findAffectedPart(
  name: string,
  newNames: readonly string[],
  { variables, configuration }: Service,
): string | null {
  // SSL_CERT_FILE or SSL_CERT_DIR alone adds to the system's trusted certificates. Both together replace them
  const allNames = [...newNames, ...Object.keys(variables)]
  const replacesCertificates = allNames.includes('SSL_CERT_FILE') && allNames.includes('SSL_CERT_DIR')
  if (name.startsWith('SSL_CERT_') && replacesCertificates) return 'the TLS connections'

  // With AWS_CA_BUNDLE, SNS uses AWS' own client, which follows the proxy variables
  const usesAwsClient = 'AWS_CA_BUNDLE' in variables && configuration.includes('sns_configs')
  if (/_proxy$/i.test(name) && usesAwsClient) return 'sns_configs'

  const keys = variableUses
    .filter(({ variable }) => variable.test(name))
    .flatMap(({ key }) => key.exec(configuration)?.[1] ?? [])
  return keys[0] ?? null
}
