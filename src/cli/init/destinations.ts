// Where notifications go: read from the flags of `promhive init`, or asked for.
import { resolve } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { printAddress, splitHostPort } from '../../core/model/net/address.ts'
import type { Dialog } from './dialog.ts'

/** An entry of a receiver, such as one of `slack_configs`. */
export type Destination = Readonly<{ integration: string; options: Readonly<Record<string, string | boolean>> }>

/**
 * Notification services that need a single value, such as a URL. `flag` is also the service's name in the dialog.
 * `key` is the option in alertmanager.yml that gets the value.
 */
export const notificationServices = [
  {
    flag: 'slack',
    valueName: 'url',
    integration: 'slack',
    key: 'api_url',
    description: 'URL of an incoming webhook of Slack',
  },
  {
    flag: 'discord',
    valueName: 'url',
    integration: 'discord',
    key: 'webhook_url',
    description: 'URL of a webhook of Discord',
  },
  {
    flag: 'teams',
    valueName: 'url',
    integration: 'msteamsv2',
    key: 'webhook_url',
    description: 'URL of a workflow of Microsoft Teams',
  },
  {
    flag: 'pagerduty',
    valueName: 'key',
    integration: 'pagerduty',
    key: 'routing_key',
    description: "integration key of PagerDuty's Events API v2",
  },
  {
    flag: 'webhook',
    valueName: 'url',
    integration: 'webhook',
    key: 'url',
    description: 'URL that gets notifications as JSON',
  },
] as const

type ServiceFlag = (typeof notificationServices)[number]['flag']
type MailFlag = 'email' | 'smtp.server' | 'smtp.user' | 'smtp.passwordFile' | 'smtp.from'
export type DestinationFlags = Readonly<Partial<Record<ServiceFlag | MailFlag, string>>>

/** `user` is '' if the server needs no login. If `from` is '', the sender is the user or the first recipient. */
type Mail = Readonly<{ to: string; server: string; user: string; from: string }>

const defaultMailServer = 'localhost:25'
const submissionPort = 587

/** The user if that is an e-mail address, or else the first recipient. */
const defaultSender = (user: string, to: string): string => (user.includes('@') ? user : to.split(',')[0]!.trim())

/** @param passwordOptions either `auth_password` or `auth_password_file`. They are not used without a user. */
function mailDestination({ to, server, user, from }: Mail, passwordOptions: Destination['options'] = {}): Destination {
  const { host, port } = splitHostPort(server)
  const smarthost = printAddress({ host, port: port || submissionPort })
  // A mail server on this machine rarely has a valid certificate, and the connection does not leave the machine
  const isLocal = /^(localhost|127\.0\.0\.1|\[::1\]):/.test(smarthost)
  const options = {
    to,
    from: from || defaultSender(user, to),
    smarthost,
    ...(user !== '' && { auth_username: user, ...passwordOptions }),
    ...(isLocal && { require_tls: false }),
  }
  return { integration: 'email', options }
}

/**
 * @param readSecret if given, the SMTP password is copied into the configuration instead of naming its file. That is
 * for a systemd service, whose user might not be allowed to read the file.
 */
export function destinationsOf(flags: DestinationFlags, readSecret?: (path: string) => string): Destination[] {
  const serviceDestinations = notificationServices.flatMap(({ flag, integration, key }): Destination[] => {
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
    const hasSmtpFlag = [server, user, passwordFile, from].some((value) => value !== undefined)
    if (hasSmtpFlag) throw new PromhiveError('BAD_REQUEST', 'the flags --smtp.* require --email')
    return serviceDestinations
  }
  if ((user === undefined) !== (passwordFile === undefined))
    throw new PromhiveError('BAD_REQUEST', '--smtp.user and --smtp.password-file require each other')

  const mail = { to, server: server ?? defaultMailServer, user: user ?? '', from: from ?? '' }
  if (passwordFile === undefined) return [mailDestination(mail), ...serviceDestinations]
  const passwordOptions =
    readSecret === undefined
      ? { auth_password_file: resolve(passwordFile) }
      : { auth_password: readSecret(passwordFile) }
  return [mailDestination(mail, passwordOptions), ...serviceDestinations]
}

/** @param answers the answers of earlier attempts, by question. They are offered as defaults, and updated here. */
export async function askForDestinations(dialog: Dialog, answers: Map<string, string>): Promise<Destination[]> {
  const ask = async (question: string, defaultAnswer?: string): Promise<string> => {
    const answer = await dialog.ask(question, answers.get(question) ?? defaultAnswer)
    // An accepted default is not kept, because it may follow from an answer that is corrected later
    if (answer === defaultAnswer) answers.delete(question)
    else answers.set(question, answer)
    return answer
  }

  const choices = ['email', ...notificationServices.map(({ flag }) => flag), 'nowhere']
  let choice: string
  do {
    const answer = await dialog.ask(`Where should notifications go? (${choices.join(', ')})`, answers.get('Where'))
    choice = answer.toLowerCase().replace('e-mail', 'email')
  } while (!choices.includes(choice))
  answers.set('Where', choice)
  if (choice === 'nowhere') return []

  const service = notificationServices.find(({ flag }) => flag === choice)
  if (service !== undefined) {
    const value = await ask(capitalize(service.description))
    return [{ integration: service.integration, options: { [service.key]: value } }]
  }

  const to = await ask('To which address')
  const server = await ask('SMTP server', defaultMailServer)
  const userAnswer = await ask('User of the SMTP server, or - for none', '-')
  const user = userAnswer === '-' ? '' : userAnswer
  const password = user === '' ? '' : await askForMailPassword(dialog, answers.get('Password'))
  answers.set('Password', password)
  const from = await ask('Sender', defaultSender(user, to))
  return [mailDestination({ to, server, user, from }, { auth_password: password })]
}

/** An empty answer keeps the password of the previous attempt. */
async function askForMailPassword(dialog: Dialog, previousPassword = ''): Promise<string> {
  const answer = await dialog.askSecret(previousPassword === '' ? 'Password' : 'Password [as before]')
  return answer || previousPassword
}

const capitalize = (text: string): string => text[0]!.toUpperCase() + text.slice(1)
