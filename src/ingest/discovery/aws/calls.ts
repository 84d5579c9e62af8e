// The two kinds of requests to AWS' services: forms with XML responses, and JSON.
import { prefixKeys, type Meta } from '../meta-labels.ts'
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
  const nonEmpty = Object.entries(parameters).filter(([, value]) => value !== '')
  const body = new URLSearchParams([['Action', action], ['Version', version], ...nonEmpty]).toString()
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
  parameters: object,
): Promise<T> {
  const headers = { 'Content-Type': 'application/x-amz-json-1.1', 'X-Amz-Target': target }
  const response = await account.call(api, { ...service, headers, body: JSON.stringify(parameters) })
  return parseJson<T>(response, service.service)
}

/**
 * Filters in the format of EC2, `Filter.1.Name`, `Filter.1.Value.1`, …, or of RDS, `Filters.Filter.1.Name`,
 * `Filters.Filter.1.Values.Value.1`, …
 */
export function filterParameters(
  filters: readonly Readonly<{ name: string; values: readonly string[] }>[],
  form: 'flat' | 'nested' = 'flat',
): Record<string, string> {
  const filtersPrefix = form === 'nested' ? 'Filters.' : ''
  const valuesPrefix = form === 'nested' ? 'Values.' : ''
  const parameters: Record<string, string> = {}
  for (const [i, { name, values }] of filters.entries()) {
    const filterKey = `${filtersPrefix}Filter.${i + 1}`
    parameters[`${filterKey}.Name`] = name
    Object.assign(parameters, numberedParameters(`${filterKey}.${valuesPrefix}Value`, values))
  }
  return parameters
}

/** Parameters `Id.1`, `Id.2`, … */
export function numberedParameters(name: string, values: readonly string[]): Record<string, string> {
  return Object.fromEntries(values.map((value, i) => [`${name}.${i + 1}`, value]))
}

type Tag = Readonly<{ key?: string; value?: string }>
/** Labels for tags. Tags without a value are omitted. Each label's name is `prefix` followed by the tag's key. */
export function tagMeta(prefix: string, tags: readonly Tag[] | null | undefined): Meta {
  const entries = (tags ?? []).flatMap(({ key, value }) =>
    key === undefined || value === undefined ? [] : [[key, value]],
  )
  return prefixKeys(prefix, Object.fromEntries(entries))
}

/** Reads tags from elements that have the children `Key` and `Value`. */
export function xmlTags(elements: readonly Xml[]): Tag[] {
  return elements.map((tag) => ({ key: tag.get('Key').text, value: tag.get('Value').text }))
}

/** Reads the tags of an instance of EC2, whose API has its own names for the elements. */
export function ec2Tags(instance: Xml): Tag[] {
  const elements = instance.get('tagSet').all('item')
  return elements.map((tag) => ({ key: tag.get('key').text, value: tag.get('value').text }))
}
