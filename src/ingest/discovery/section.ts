// Defines the section of a discovery mechanism in the configuration, and its conversion to the mechanism's options.
// A section is one entry of a list such as `consul_sd_configs`.
import {
  checkHttpClient,
  httpClientFields,
  toHttpClientOptions,
  type HttpClientValue,
} from '../../core/schema/http-client.ts'
import {
  alwaysPrinted,
  list,
  struct,
  text,
  type Fields,
  type FieldsValue,
  type Report,
  type Schema,
} from '../../core/schema/schema.ts'
import { plainOptions, type PlainOptions } from '../../core/schema/plain-options.ts'
import { parseGoUrl } from '../../core/model/net/url.ts'
import type { HttpClientOptions } from '../../core/model/http-options.ts'

/**
 * `K` is the name of the mechanism in Prometheus, `O` are the options of one section: validated, frozen, with defaults
 * and absolute paths.
 */
export type DiscoverySection<K extends string, O extends object> = Readonly<{
  kind: K
  /** `consul_sd_configs` */
  key: string
  /** The schema of the list under `key`. */
  list: Schema<readonly object[]>
  /** Converts the sections of one list to options. */
  toOptions: (values: readonly object[]) => readonly Readonly<{ kind: K } & O>[]
}>
export type OptionsOf<S> = S extends DiscoverySection<infer K, infer O> ? Readonly<{ kind: K } & O> : never

type SectionDefinition<F extends Fields> = Readonly<{
  /** The name of the section's Go type in Prometheus, for error messages. Default: `<kind>.SDConfig`. */
  goType?: string
  /** The type in messages about unknown keys. Default: `plain` of the same package. */
  plainType?: string
  /** The server holds each request until something changes, so `refresh_interval` may be 0. */
  usesLongPolling?: true
  /** In the order in which Prometheus prints them. So `httpClientFields()` is in the middle of some sections. */
  fields: F
  /** Reports the problems of a parsed section. It may return a changed value, which is used instead. */
  check: (value: FieldsValue<F>, report: Report) => FieldsValue<F> | void
}>

/** The section `<kind>_sd_configs`, a list of maps. */
export function discoverySection<K extends string, F extends Fields, O extends object>(
  kind: K,
  definition: SectionDefinition<F> & Readonly<{ options: (value: FieldsValue<F>) => O }>,
): DiscoverySection<K, O> {
  const key = `${kind}_sd_configs`
  const goType = definition.goType ?? `${kind}.SDConfig`
  const [goPackage] = goType.split('.')
  const schema = struct(definition.plainType ?? `${goPackage}.plain`, definition.fields, { check: definition.check })

  // An interval of 0 would poll without pause, so it stands for the default.
  const withDefaultInterval = (value: object): object => {
    const hasZeroInterval = 'refresh_interval' in value && value.refresh_interval === 0
    if (!hasZeroInterval || definition.usesLongPolling === true) return value
    return { ...value, refresh_interval: definition.fields['refresh_interval']?.initial() }
  }

  return {
    kind,
    key,
    list: list(schema, `[]*${goType}`, `empty or null section in ${key}`),
    toOptions: (values) =>
      values.map((value) =>
        Object.freeze({ kind, ...definition.options(withDefaultInterval(value) as FieldsValue<F>) }),
      ),
  }
}

export { checkHttpClient, httpClientFields, plainOptions }

/** A section with the HTTP client's keys, which are checked after the others. */
export function httpSection<K extends string, F extends Fields & ReturnType<typeof httpClientFields>>(
  kind: K,
  {
    check = () => {},
    ...definition
  }: Omit<SectionDefinition<F>, 'check'> & Partial<Pick<SectionDefinition<F>, 'check'>>,
) {
  return discoverySection(kind, {
    ...definition,
    check(value, report) {
      const checkedValue = check(value, report) ?? value
      return checkHttpClient(checkedValue as FieldsValue<F> & HttpClientValue, report)
    },
    options: (value: FieldsValue<F>) => optionsWithHttp(value as FieldsValue<F> & HttpClientValue),
  })
}

/**
 * Converts a section to options with names in camel case, as `plainOptions` does, and the HTTP client's keys as `http`.
 */
export function optionsWithHttp<V extends HttpClientValue>(
  value: V,
): PlainOptions<V> & { readonly http: HttpClientOptions } {
  return { ...plainOptions(value), http: toHttpClientOptions(value) }
}

/** The schema of an item of `filters: [{name, values}]`. `typeName` is its Go type, for error messages. */
export function filterSchema(typeName: string) {
  return struct(typeName, { name: alwaysPrinted(text()), values: alwaysPrinted(list(text())) })
}

/** Reports a problem unless the text is an http or https URL with a host. */
export function checkWebUrl(text: string, report: (message: string) => void): void {
  const { problem, scheme, host } = parseGoUrl(text)
  if (text === '') report('URL is missing')
  else if (problem !== null) report(problem)
  else if (scheme !== 'http' && scheme !== 'https') report("URL scheme must be 'http' or 'https'")
  else if (host === '') report('host is missing in URL')
}
