// Reduces an Alertmanager's configuration to what decides who is notified when, without addresses or secrets.
import { parse } from 'yaml'

/** The first line of the configuration that a tenant sees. It marks that configuration as incomplete. */
export const restrictedMark = '# Tenants do not see the shared routes and receivers, which also get their alerts.\n'

/**
 * A receiver without anything that says where its notifications go:
 * `{name: 'team', slack_configs: [{send_resolved: true}]}`.
 */
export type ReceiverOutline = Readonly<{
  name: string
  [section: `${string}_configs`]: readonly Readonly<{ send_resolved: boolean }>[]
}>

/** The sections of a configuration that decide who is notified when, as plain data. */
export type RoutingOutline = Readonly<{ receivers: readonly ReceiverOutline[] }> &
  Readonly<Record<'route' | 'inhibit_rules' | 'time_intervals' | 'mute_time_intervals', unknown>>

/** The lists of a receiver's integrations, by names such as `slack`. */
export function integrationsOf(
  receiver: ReceiverOutline,
): (readonly [name: string, entries: ReceiverOutline[`${string}_configs`]])[] {
  const sections = Object.keys(receiver).filter((key): key is `${string}_configs` => key.endsWith('_configs'))
  return sections.map((key) => [key.slice(0, -'_configs'.length), receiver[key]!])
}

/**
 * @param printed a configuration that any version of Alertmanager has printed, or an outline as JSON. Throws if it is
 * neither.
 */
export function routingOutline(printed: string): RoutingOutline {
  if (printed.startsWith(restrictedMark)) throw new Error('tenants cannot read the shared routes')
  const { route, inhibit_rules, time_intervals, mute_time_intervals, receivers } = parse(printed) as RoutingOutline
  const outlineReceiver = (receiver: ReceiverOutline): ReceiverOutline => ({
    name: receiver.name,
    ...Object.fromEntries(
      integrationsOf(receiver).map(([name, entries]) => [
        `${name}_configs`,
        entries.map(({ send_resolved }) => ({ send_resolved })),
      ]),
    ),
  })
  return { route, inhibit_rules, time_intervals, mute_time_intervals, receivers: receivers.map(outlineReceiver) }
}
