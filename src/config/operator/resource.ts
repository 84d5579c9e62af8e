// The resources of prometheus-operator that say what to scrape and which rules to evaluate, as the API server returns
// them. The API server has validated them against their CRDs; any remaining error affects only the resource itself.
import type { RawObject } from '../../ingest/discovery/kubernetes/collection.ts'

/** A part of prometheus.yml, with keys as that file spells them. */
export type Section = Readonly<Record<string, unknown>>

export const monitorKinds = ['ServiceMonitor', 'PodMonitor', 'Probe', 'ScrapeConfig', 'PrometheusRule'] as const
export type MonitorKind = (typeof monitorKinds)[number]

export type Resource<Spec = unknown> = Readonly<{
  kind: MonitorKind
  namespace: string
  name: string
  uid: string
  /** RFC 3339, in UTC. */
  createdAt?: string
  labels: Readonly<Record<string, string>>
  /** Changes only when the spec does. */
  generation: number
  spec: Spec
  /** This program's binding in the status of the resource; null: none. */
  binding: Binding | null
}>
/** An entry of the resource's `status.bindings`: whether a generation of the resource is used, and if not, why. */
export type Binding = Readonly<{ isAccepted: boolean; message: string; generation: number }>

type RawResource = RawObject &
  Readonly<{
    metadata?: Readonly<{ generation?: number; creationTimestamp?: string }>
    spec?: unknown
    status?: unknown
  }>

export function readResource(
  kind: MonitorKind,
  raw: RawObject,
  readBinding: (status: unknown) => Binding | null,
): Resource {
  const { metadata, spec = {}, status } = raw as RawResource
  const {
    namespace = '',
    name = '',
    uid = '',
    labels = {},
    generation = 0,
    creationTimestamp: createdAt = '',
  } = metadata ?? {}
  return { kind, namespace, name, uid, createdAt, labels, generation, spec, binding: readBinding(status) }
}

/** A key of a Secret or a ConfigMap in the namespace of the resource that names it. */
export type KeyReference = Readonly<{ name?: string; key: string }>
export type SecretOrConfigMap = Readonly<{ secret?: KeyReference; configMap?: KeyReference }>

/** Reads keys of Secrets and ConfigMaps. Throws with the reason if a key cannot be read. */
export type Assets = Readonly<{
  secret: (reference: KeyReference) => string
  configMap: (reference: KeyReference) => string
}>

/** The value from the Secret, or else from the ConfigMap; '' if neither is named. */
export function readSecretOrConfigMap(source: SecretOrConfigMap, assets: Assets): string {
  if (source.secret !== undefined) return assets.secret(source.secret)
  return source.configMap === undefined ? '' : assets.configMap(source.configMap)
}

/** Removes the keys whose values are undefined, null or ''. */
export function withoutUnset(section: Section): Section {
  return Object.fromEntries(
    Object.entries(section).filter(([, value]) => value !== undefined && value !== null && value !== ''),
  )
}

/** `subscriptionID` → `subscription_id` */
export const snakeCase = (key: string): string =>
  key.replace(/(?<=[a-z\d])[A-Z]+/g, (capitals) => `_${capitals}`).toLowerCase()

/** Copies fields to a section, with their names in snake case: `scrapeInterval` becomes `scrape_interval`. */
export function snakeCaseFields<T extends object>(source: T, ...keys: readonly (keyof T & string)[]): Section {
  return Object.fromEntries(keys.map((key) => [snakeCase(key), source[key]]))
}

/** Calls `make`. If it throws, prefixes the error's message with `place`, as in `endpoints[0]: tlsConfig: …`. */
export function withErrorPrefix<T>(place: string, make: () => T): T {
  try {
    return make()
  } catch (thrown) {
    if (thrown instanceof Error) {
      const startsWithIndex = thrown.message.startsWith('[')
      thrown.message = startsWithIndex ? `${place}${thrown.message}` : `${place}: ${thrown.message}`
    }
    throw thrown
  }
}
