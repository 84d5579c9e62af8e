// One entry of `receivers:`, and the options that its integrations inherit from `global:`.
// Source: alertmanager config.Receiver and Config.UnmarshalYAML.
import { alwaysPrinted, field, list, map, struct, text } from '../../../core/schema/schema.ts'
import type { Field, Reader, Report, ValueOf } from '../../../core/schema/schema.ts'
import { quote } from '../../../core/model/labels.ts'
import { globalForUntrusted } from './global-credentials.ts'
import type { ReceiverGlobals } from './global.ts'
import { type AnyEntry, type integrations, namedIntegrations } from './integrations.ts'

type Table = typeof integrations
type Entry<N extends keyof Table> = ValueOf<Table[N]['section']>
/** `{ slack_configs: […], email_configs: […], … }` */
type Lists = { readonly [N in keyof Table as `${N}_configs`]: readonly Entry<N>[] }

/** The schemas of these lists. `[]*….Config` is the name of a Go type, which error messages contain. */
const listFields = Object.fromEntries(
  namedIntegrations.map(([name, { section }]) => {
    const entries = list(section, `[]*${name}.Config`, `missing ${name} config`)
    return [`${name}_configs`, field(entries)]
  }),
) as { readonly [K in keyof Lists]: Field<Lists[K]> }

/** A receiver: `name` and `labels`, then a list for each kind of integration. `config.plain` is its Go type. */
export const receiverConfig = struct(
  'config.plain',
  {
    name: alwaysPrinted(text()),
    labels: field(map(text())),
    ...listFields,
  },
  {
    check(value, report) {
      if (value.name === '') report(null, 'missing name in receiver')
      const nameLabel = Object.hasOwn(value.labels, 'name') ? value.labels['name'] : value.name
      if (nameLabel !== value.name) {
        report(
          ['labels', 'name'],
          `receiver label "name" must match receiver name ${quote(value.name)}, got ${quote(nameLabel ?? '')}`,
        )
      }
      return { ...value, labels: Object.freeze({ ...value.labels, name: value.name }) }
    },
  },
)
/** A receiver as it is written in the file; after `inheritReceiver`, with all options. */
export type ReceiverOptions = ValueOf<typeof receiverConfig>

/** Adds options from `global`. Reports required options that are still missing. */
export function inheritReceiver(
  receiver: ReceiverOptions,
  wholeGlobal: ReceiverGlobals,
  reader: Reader,
  { isTrusted }: Readonly<{ isTrusted: boolean }>,
): ReceiverOptions {
  const completed: Record<string, unknown> = { ...receiver }
  for (const [name, { inherit }] of namedIntegrations) {
    const key = `${name}_configs` as keyof Lists
    const entries = receiver[key] as readonly AnyEntry[]
    if (entries.length === 0) continue
    completed[key] = Object.freeze(
      entries.map((entry) => {
        // An entry that could not be read already has its problem reported
        if (reader.isBroken(entry)) return entry
        const report: Report = (where, message) => reader.problemIn(entry, where, message)
        const global = isTrusted ? wholeGlobal : globalForUntrusted(name, entry, wholeGlobal)
        const inheritedHttp = entry.http_config === null ? { http_config: global.http_config } : {}
        // `moved` gives the copy the original's position in the file, for later error messages
        return reader.moved(entry, Object.freeze({ ...entry, ...inheritedHttp, ...inherit?.(entry, global, report) }))
      }),
    )
  }
  return reader.moved(receiver, Object.freeze(completed) as ReceiverOptions)
}
