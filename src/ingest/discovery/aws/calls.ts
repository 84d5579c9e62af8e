// The two kinds of requests to AWS' services: forms with XML responses, and JSON.
import { keyed, type Meta } from '../meta-labels.ts'
import { parseJson, type Api } from '../../../core/cloud/api.ts'
import { readXml, type Xml } from '../../../core/cloud/xml.ts'
import { formHeaders, type AwsAccount } from '../../../core/cloud/aws.ts'

/** `service` is AWS' name of the service, such as `ec2`. `endpoint` is its URL, or '' for the default. */
type Service = Readonly<{ service: string; endpoint: string }>

/**
 * Omits parameters without a value. Returns the element `<action>Result` of the response,
 * or the whole response if the service has no such element.
 */
export async function requestXml(
  api: Api,
  account: AwsAccount,
  { version, ...service }: Service & Readonly<{ version: string }>,
  action: string,
  parameters: Readonly<Record<string, string>>,
): Promise<Xml> {
  const given = Object.entries(parameters).filter(([, value]) => value !== '')
  const body = new URLSearchParams([['Action', action], ['Version', version], ...given]).toString()
  const root = readXml(await account.call(api, { ...service, headers: formHeaders, body }), `${action}Response`)
  const result = root.get(`${action}Result`)
  return result.exists ? result : root
}

/** @param target service and operation: `Lightsail_20161128.GetInstances`. */
export async function requestJson<T>(
  api: Api,
  account: AwsAccount,
  service: Service,
  target: string,
  question: object,
): Promise<T> {
  const headers = { 'Content-Type': 'application/x-amz-json-1.1', 'X-Amz-Target': target }
  return parseJson<T>(await account.call(api, { ...service, headers, body: JSON.stringify(question) }), service.service)
}

/**
 * Filters in the format of EC2, `Filter.1.Name`, `Filter.1.Value.1`, …, or of RDS, `Filters.Filter.1.Name`,
 * `Filters.Filter.1.Values.Value.1`, …
 */
export function filterParameters(
  filters: readonly Readonly<{ name: string; values: readonly string[] }>[],
  form: 'flat' | 'nested' = 'flat',
): Record<string, string> {
  const [all, each] = form === 'flat' ? ['', ''] : ['Filters.', 'Values.']
  const parameters: Record<string, string> = {}
  filters.forEach(({ name, values }, i) => {
    parameters[`${all}Filter.${i + 1}.Name`] = name
    values.forEach((value, j) => (parameters[`${all}Filter.${i + 1}.${each}Value.${j + 1}`] = value))
  })
  return parameters
}

/** Parameters `Id.1`, `Id.2`, … */
export function numbered(name: string, values: readonly string[]): Record<string, string> {
  return Object.fromEntries(values.map((value, i) => [`${name}.${i + 1}`, value]))
}

type Tag = Readonly<{ key?: string; value?: string }>
/** Labels for tags. Tags without a value are omitted. Each label's name is `start` followed by the tag's key. */
export function tagged(start: string, tags: readonly Tag[] | null | undefined): Meta {
  const whole = (tags ?? []).flatMap(({ key, value }) =>
    key === undefined || value === undefined ? [] : [[key, value]],
  )
  return keyed(start, Object.fromEntries(whole))
}

/** Reads tags from their elements. `key` and `value` are the names of the two children of each. */
export function xmlTags(list: readonly Xml[], key = 'Key', value = 'Value'): Tag[] {
  return list.map((tag) => ({ key: tag.get(key).text, value: tag.get(value).text }))
}
