// Decides which channels get a new password or token.
//
// Entries share a login only if they name the same file, as an address does that was added without a mail server. Equal
// texts prove nothing: a token of ntfy may be valid for only some topics, and some mail services give all customers the
// same user. The first entry that names the file owns the login. Another team's new password is only for that team.
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { sameValue } from '../../core/base/secret.ts'
import { receiverNamed } from '../amtool/routes.ts'
import { channelsOf, isSameEntry, type Channel, type Place } from './channels.ts'
import { pairsAt, pathOf, type Version } from './version.ts'

/** `account` is the mail server with its user, or the topic. `password` has all settings that can give one. */
type Login = Readonly<{ account: string; password: unknown }>

export const mailAccount = (server: unknown, user: unknown): string => JSON.stringify([server, user])

export function loginOf({ receivers }: AlertmanagerConfig, channel: Channel): Login | null {
  const { email_configs, webhook_configs } = receiverNamed(receivers, channel.receiver)
  if (channel.kind === 'email') {
    const { smarthost, auth_username, auth_password, auth_password_file } = email_configs[channel.index]!
    return { account: mailAccount(smarthost, auth_username), password: [auth_password, auth_password_file] }
  }
  if (channel.kind !== 'ntfy') return null
  const http = webhook_configs[channel.index]!.http_config
  return { account: channel.identity, password: http?.authorization ?? http?.basic_auth ?? http?.oauth2 ?? null }
}

/** The channels with this one's account, including itself. */
function channelsOfAccount(config: AlertmanagerConfig, channel: Channel): Channel[] {
  const own = loginOf(config, channel)
  return own === null ? [] : channelsOf(config).filter((other) => loginOf(config, other)?.account === own.account)
}

function passwordFileOf(version: Version, place: Place): string | null {
  const [path, key] =
    place.integration === 'email' ? [[], 'auth_password_file'] : [['http_config', 'authorization'], 'credentials_file']
  const value = pairsAt(version.text, [...pathOf(version, place), ...path]).find((pair) => pair.key.text === key)?.value
  return value?.kind === 'scalar' ? value.text : null
}

export const loginFilesIn = (version: Version): Set<string> =>
  new Set(channelsOf(version.config).flatMap((channel) => passwordFileOf(version, channel) ?? []))

/** The channels of the other entries that get a new password of this one too. */
export function followersOf(version: Version, channel: Channel): Channel[] {
  const file = passwordFileOf(version, channel)
  if (file === null) return []

  const sharing = channelsOfAccount(version.config, channel).filter((one) => passwordFileOf(version, one) === file)
  const owner = sharing[0]!
  // The first channel of a team is also a default one
  const isOwner = channel.receiver === owner.receiver || channel.identity === owner.identity
  return sharing.filter((one) => !isSameEntry(one, channel) && (isOwner || one.receiver === channel.receiver))
}

/** The channels with this one's account and another password, which may be right or outdated. */
export function withOtherPassword(config: AlertmanagerConfig, channel: Channel): Channel[] {
  const passwordOf = (one: Channel): unknown => loginOf(config, one)!.password
  return channelsOfAccount(config, channel).filter((other) => !sameValue(passwordOf(other), passwordOf(channel)))
}
