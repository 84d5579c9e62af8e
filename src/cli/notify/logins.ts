// Finds the channels that log in alike. Each has its own copy of the password or token.
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { sameValue } from '../../core/base/secret.ts'
import { receiverNamed } from '../amtool/routes.ts'
import { channelsOf, type Channel } from './channels.ts'

/** `account` is the mail server with its user, or the topic. `password` has all settings that can give one. */
type Login = Readonly<{ account: string; password: unknown }>

function loginOf({ receivers }: AlertmanagerConfig, channel: Channel): Login | null {
  const { email_configs, webhook_configs } = receiverNamed(receivers, channel.receiver)
  if (channel.kind === 'email') {
    const { smarthost, auth_username, auth_password, auth_password_file } = email_configs[channel.index]!
    return { account: JSON.stringify([smarthost, auth_username]), password: [auth_password, auth_password_file] }
  }
  if (channel.kind !== 'ntfy') return null
  const http = webhook_configs[channel.index]!.http_config
  return { account: channel.identity, password: http?.authorization ?? http?.basic_auth ?? http?.oauth2 ?? null }
}

/**
 * The channels of the other entries that have this one's login, and those with another password for its account. That
 * may be right: some mail services give all customers the same user, and tell them apart by the password.
 */
export function compareLogins(
  config: AlertmanagerConfig,
  channel: Channel,
): Readonly<{ withSameLogin: Channel[]; withOtherPassword: Channel[] }> {
  const own = loginOf(config, channel)
  if (own === null) return { withSameLogin: [], withOtherPassword: [] }

  const others = channelsOf(config)
    .filter(({ kind, destination }) => kind === channel.kind && destination === channel.destination)
    .filter(({ receiver, index }) => receiver !== channel.receiver || index !== channel.index)
  const hasSameAccount = (other: Channel): boolean => loginOf(config, other)!.account === own.account
  const hasSamePassword = (other: Channel): boolean => sameValue(loginOf(config, other)!.password, own.password)
  // One token of ntfy can serve several topics
  const isToken = channel.kind === 'ntfy' && own.password !== null
  return {
    withSameLogin: others.filter((other) => hasSamePassword(other) && (isToken || hasSameAccount(other))),
    withOtherPassword: others.filter((other) => hasSameAccount(other) && !hasSamePassword(other)),
  }
}
