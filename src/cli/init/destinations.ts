// Where notifications go: read from the flags of `promhive init`, or asked for.
import { resolve } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { printAddress, splitHostPort } from '../../core/model/net/address.ts'
import type { Dialog } from './dialog.ts'

/** An entry of a receiver, such as one of `slack_configs`. */
export type Destination = Readonly<{ integration: string; options: Readonly<Record<string, string | boolean>> }>

/**
 * Services that need a single value. `flag` is also the name in the dialog; `key` is the option that gets the value.
 */
export const services = [
  { flag: 'slack', value: 'url', integration: 'slack', key: 'api_url', what: 'URL of an incoming webhook of Slack' },
  { flag: 'discord', value: 'url', integration: 'discord', key: 'webhook_url', what: 'URL of a webhook of Discord' },
  {
    flag: 'teams',
    value: 'url',
    integration: 'msteamsv2',
    key: 'webhook_url',
    what: 'URL of a workflow of Microsoft Teams',
  },
  {
    flag: 'pagerduty',
    value: 'key',
    integration: 'pagerduty',
    key: 'routing_key',
    what: "integration key of PagerDuty's Events API v2",
  },
  { flag: 'webhook', value: 'url', integration: 'webhook', key: 'url', what: 'URL that gets notifications as JSON' },
] as const

export type DestinationFlags = Readonly<
  Partial<
    Record<
      (typeof services)[number]['flag'] | 'email' | 'smtp.server' | 'smtp.user' | 'smtp.passwordFile' | 'smtp.from',
      string
    >
  >
>

/** `user` is '' if the server needs no login. If `from` is '', the sender is the user or the first recipient. */
type Mail = Readonly<{ to: string; server: string; user: string; from: string }>

const defaultMailServer = 'localhost:25'

/** @param password either `auth_password` or `auth_password_file`, or empty without a user. */
function mailTo({ to, server, user, from }: Mail, password: Destination['options']): Destination {
  const { host, port } = splitHostPort(server)
  const smarthost = printAddress({ host, port: port || 587 })
  // A mail server on this machine rarely has a valid certificate, and the connection does not leave the machine
  const isLocal = /^(localhost|127\.0\.0\.1|\[::1\]):/.test(smarthost)
  const sender = from || (user.includes('@') ? user : to.split(',')[0]!.trim())
  const options = {
    to,
    from: sender,
    smarthost,
    ...(user !== '' && { auth_username: user, ...password }),
    ...(isLocal && { require_tls: false }),
  }
  return { integration: 'email', options }
}

/**
 * @param readSecret if given, the SMTP password is copied into the configuration instead of naming its file. That is
 * for a service, whose user might not be allowed to read the file.
 */
export function destinationsOf(flags: DestinationFlags, readSecret?: (path: string) => string): Destination[] {
  const found = services.flatMap(({ flag, integration, key }): Destination[] => {
    const value = flags[flag]
    return value === undefined ? [] : [{ integration, options: { [key]: value.trim() } }]
  })
  const {
    email: to,
    'smtp.server': server,
    'smtp.user': user,
    'smtp.passwordFile': passwordFile,
    'smtp.from': from,
  } = flags
  if (to === undefined) {
    if ((server ?? user ?? passwordFile ?? from) !== undefined)
      throw new PromhiveError('BAD_REQUEST', 'the flags --smtp.* require --email')
    return found
  }
  if ((user === undefined) !== (passwordFile === undefined))
    throw new PromhiveError('BAD_REQUEST', '--smtp.user and --smtp.password-file require each other')
  const mail = { to, server: server ?? defaultMailServer, user: user ?? '', from: from ?? '' }
  if (passwordFile === undefined) return [mailTo(mail, {}), ...found]
  const password =
    readSecret === undefined
      ? { auth_password_file: resolve(passwordFile) }
      : { auth_password: readSecret(passwordFile) }
  return [mailTo(mail, password), ...found]
}

/** @param answers the answers of earlier attempts, by question. They are offered as defaults, and updated here. */
export async function askForDestinations(dialog: Dialog, answers: Map<string, string>): Promise<Destination[]> {
  const ask = async (question: string, otherwise?: string): Promise<string> => {
    const answer = await dialog.ask(question, answers.get(question) ?? otherwise)
    // An accepted default is not kept, because it may follow from an answer that is corrected later
    if (answer === otherwise) answers.delete(question)
    else answers.set(question, answer)
    return answer
  }
  const names = ['email', ...services.map(({ flag }) => flag), 'nowhere']
  let name = ''
  while (!names.includes(name)) {
    const answer = await dialog.ask(`Where should notifications go? (${names.join(', ')})`, answers.get('Where'))
    name = answer.toLowerCase().replace('e-mail', 'email')
  }
  answers.set('Where', name)
  if (name === 'nowhere') return []
  const service = services.find(({ flag }) => flag === name)
  if (service !== undefined) {
    const value = await ask(service.what[0]!.toUpperCase() + service.what.slice(1))
    return [{ integration: service.integration, options: { [service.key]: value } }]
  }
  const to = await ask('To which address')
  const server = await ask('SMTP server', defaultMailServer)
  const user = (await ask('User of the SMTP server, or - for none', '-')).replace(/^-$/, '')
  const before = answers.get('Password') ?? ''
  const password =
    user === '' ? '' : (await dialog.askSecret(before === '' ? 'Password' : 'Password [as before]')) || before
  answers.set('Password', password)
  const from = await ask('Sender', user.includes('@') ? user : to.split(',')[0]!.trim())
  return [mailTo({ to, server, user, from }, { auth_password: password })]
}
