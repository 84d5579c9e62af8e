// Where notifications go: read from the flags of `promhive init` and `promhive notify add`, or asked for.
import { resolve } from 'node:path'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { Secret } from '../../core/base/secret.ts'
import { splitHostPort } from '../../core/model/net/address.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { resolvePlain } from '../../core/yaml/scalar.ts'
import { askForMailSecurity, askForProxy, type Questions } from './connection-questions.ts'
import type { Dialog } from './dialog.ts'
import { isOnThisMachine, passwordInClear, securitySettings, smarthostOf, type MailSecurity } from './mail-server.ts'
import { ntfyPayload } from './message-templates.ts'
import type { ProxyChoice, ProxyFlags } from './proxy.ts'

/** An entry of a receiver, such as one of `slack_configs`. */
export type Destination = Readonly<{ integration: string; options: Readonly<Record<string, unknown>> }>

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
type MailFlag =
  'email' | 'smtp.server' | 'smtp.user' | 'smtp.passwordFile' | 'smtp.from' | 'smtp.caFile' | 'smtp.tlsName'
type PhoneFlag = 'telegram' | 'telegram.chat' | 'telegram.apiUrl' | 'ntfy' | 'ntfy.tokenFile'
export type DestinationFlags = Readonly<
  Partial<Record<ServiceFlag | MailFlag | PhoneFlag, string> & Record<'smtp.noTls' | 'smtp.insecure', true>>
>

/** The files with secrets that these flags may name. */
export const secretFilesIn = (flags: DestinationFlags & ProxyFlags): (string | undefined)[] => [
  flags['smtp.passwordFile'],
  flags['ntfy.tokenFile'],
  flags['proxy.passwordFile'],
]

/** The flags that each name a destination. They are also the choices of the dialog. */
export const destinationKinds = ['email', ...notificationServices.map(({ flag }) => flag), 'telegram', 'ntfy']

export type DestinationOptions = Readonly<{
  /**
   * If given, a secret is copied into the configuration instead of naming its file. The server might not be
   * allowed to read that file, and would miss it only at the first page. Older setups without a service name it.
   */
  readSecret?: ((path: string) => string) | undefined
  /** The files that channels read their passwords from already. These are named too, so that no copy gets outdated. */
  passwordFiles?: ReadonlySet<string>
  /** Whether the configuration already has a mail server. An address then needs none. */
  hasMailServer?: boolean
  /** The choice of --proxy. */
  proxy?: ProxyChoice | null
  /** Whether a dialog also asks for a proxy, or for the encryption of a mail server. */
  asksHowToConnect?: boolean
}>

/** A mistake in the flags or in the answers. A dialog then asks again. */
export class InvalidDestination extends PromhiveError {
  constructor(message: string) {
    super('BAD_REQUEST', message)
  }
}

/** `user` is '' if the server needs no login. If `from` is '', the sender is the user or the first recipient. */
type Mail = Readonly<{ to: string; server: string; user: string; from: string; security: MailSecurity }>

const defaultMailServer = 'localhost:25'

/** The user if that is an e-mail address, or else the first recipient. */
const defaultSender = (user: string, to: string): string => (user.includes('@') ? user : to.split(',')[0]!.trim())

/** @param passwordOptions either `auth_password` or `auth_password_file`. They are not used without a user. */
function mailDestination(
  { to, server, user, from, security }: Mail,
  passwordOptions: Destination['options'],
  destinationOptions: DestinationOptions,
): Destination {
  const smarthost = smarthostOf(server)
  if (security.noTls === true && user !== '' && !isOnThisMachine(smarthost))
    throw new InvalidDestination(passwordInClear)
  const fileOption = (key: string, path: string) => secretOption(key, path, destinationOptions)
  const { value: tlsOptions, problem } = securitySettings(smarthost, security, fileOption)
  if (problem !== null) throw new InvalidDestination(problem)

  const options = {
    to,
    from: from || defaultSender(user, to),
    smarthost,
    ...(user !== '' && { auth_username: user, ...passwordOptions }),
    ...tlsOptions,
  }
  return { integration: 'email', options }
}

function telegramDestination(token: string, chat: string, apiUrl?: string): Destination {
  if (!/^-?[1-9]\d{0,14}$/.test(chat))
    throw new InvalidDestination(
      'the chat of Telegram must be its numeric id, such as 123456789, or -1001234567890 for a group',
    )
  const options = { bot_token: token, chat_id: Number(chat), ...(apiUrl !== undefined && { api_url: apiUrl }) }
  return { integration: 'telegram', options }
}

/**
 * ntfy takes JSON only at its root, with the topic in the body.
 * @param authorization has either `credentials` or `credentials_file`.
 */
function ntfyDestination(topicUrl: string, authorization: Destination['options'] | null): Destination {
  const url = URL.parse(topicUrl)
  const [, root, topic] = /^(.*\/)([\w-]{1,64})\/?$/.exec(url?.pathname ?? '') ?? []
  if (url === null || root === undefined || topic === undefined)
    throw new InvalidDestination(
      'ntfy needs the URL of a topic, such as https://ntfy.sh/TOPIC. A topic has letters, digits, _ and -',
    )
  url.pathname = root

  // The Alertmanager reads each value of a payload as YAML, in which a topic such as 2024 needs quotes
  const isPlainText = /^\w/.test(topic) && resolvePlain(topic).tag === '!!str'
  const options = {
    url: url.href,
    ...(authorization !== null && { http_config: { authorization } }),
    payload: { topic: isPlainText ? topic : JSON.stringify(topic), ...ntfyPayload },
  }
  return { integration: 'webhook', options }
}

export function destinationsOf(flags: DestinationFlags, options: DestinationOptions = {}): Destination[] {
  const serviceDestinations = notificationServices.flatMap(({ flag, integration, key }): Destination[] => {
    const value = flags[flag]
    return value === undefined ? [] : [{ integration, options: { [key]: value.trim() } }]
  })
  const destinations = [mailOf(flags, options), ...serviceDestinations, telegramOf(flags), ntfyOf(flags, options)]
  return destinations.filter((destination) => destination !== null).map((one) => throughProxy(one, options.proxy))
}

/** For the services whose entries need no URL. */
const defaultUrls: Readonly<Record<string, string>> = {
  pagerduty: 'https://events.pagerduty.com',
  telegram: 'https://api.telegram.org',
}

/** Where an entry sends its requests; null for mail, and if that is unknown. */
export function urlOf({ integration, options }: Destination): string | null {
  const urls = ['url', 'api_url', 'webhook_url']
    .map((key) => options[key])
    .map((url) => (url instanceof Secret ? url.reveal() : url))
  return urls.find((url): url is string => typeof url === 'string' && url !== '') ?? defaultUrls[integration] ?? null
}

function throughProxy(destination: Destination, proxy: ProxyChoice | null = null): Destination {
  const url = urlOf(destination)
  const proxyUrl = url === null || proxy === null ? null : proxy(url)
  if (proxyUrl === null) return destination
  const { integration, options } = destination
  return {
    integration,
    options: { ...options, http_config: { ...(options['http_config'] as object), proxy_url: proxyUrl } },
  }
}

/** The option `key` with the secret, or the option that names its file. */
function secretOption(
  key: string,
  path: string,
  { readSecret, passwordFiles }: DestinationOptions,
): Destination['options'] {
  if (readSecret === undefined || passwordFiles?.has(resolve(path))) return { [`${key}_file`]: resolve(path) }
  try {
    return { [key]: readSecret(path) }
  } catch (thrown) {
    throw new InvalidDestination(messageOf(thrown))
  }
}

function mailOf(flags: DestinationFlags, options: DestinationOptions): Destination | null {
  const {
    email: to,
    'smtp.server': server,
    'smtp.user': user,
    'smtp.passwordFile': passwordFile,
    'smtp.from': from,
  } = flags
  const security = {
    noTls: flags['smtp.noTls'],
    insecure: flags['smtp.insecure'],
    caFile: flags['smtp.caFile'],
    name: flags['smtp.tlsName'],
  }
  const hasSecurityFlag = Object.values(security).some((value) => value !== undefined)
  if (to === undefined) {
    const hasSmtpFlag = hasSecurityFlag || [server, user, passwordFile, from].some((value) => value !== undefined)
    if (hasSmtpFlag) throw new InvalidDestination('the flags --smtp.* require --email')
    return null
  }
  if ((user === undefined) !== (passwordFile === undefined))
    throw new InvalidDestination('--smtp.user and --smtp.password-file require each other')

  if (server === undefined && options.hasMailServer === true) {
    if (user !== undefined) throw new InvalidDestination('--smtp.user requires --smtp.server')
    if (hasSecurityFlag) throw new InvalidDestination('the flags for TLS require --smtp.server')
    return { integration: 'email', options: { to, ...(from !== undefined && { from }) } }
  }
  const mail = { to, server: server ?? defaultMailServer, user: user ?? '', from: from ?? '', security }
  const password = passwordFile === undefined ? {} : secretOption('auth_password', passwordFile, options)
  return mailDestination(mail, password, options)
}

function telegramOf(flags: DestinationFlags): Destination | null {
  const { telegram: token, 'telegram.chat': chat, 'telegram.apiUrl': apiUrl } = flags
  if (token !== undefined && chat !== undefined) return telegramDestination(token.trim(), chat.trim(), apiUrl)
  if ((token ?? chat ?? apiUrl) !== undefined)
    throw new InvalidDestination('Telegram needs both --telegram and --telegram.chat')
  return null
}

function ntfyOf({ ntfy, 'ntfy.tokenFile': file }: DestinationFlags, options: DestinationOptions): Destination | null {
  if (ntfy !== undefined)
    return ntfyDestination(ntfy.trim(), file === undefined ? null : secretOption('credentials', file, options))
  if (file !== undefined) throw new InvalidDestination('--ntfy.token-file requires --ntfy')
  return null
}

/** The default that a question shows in place of an earlier answer that is secret. */
const asBefore = 'as before'

/** @param answers the answers of earlier attempts, by question. They are offered as defaults, and updated here. */
export function questionsOf(dialog: Dialog, answers: Map<string, string>): Questions {
  const ask = async (question: string, defaultAnswer?: string): Promise<string> => {
    const answer = await dialog.ask(question, answers.get(question) ?? defaultAnswer)
    // An accepted default is not kept, because it may follow from an answer that is corrected later
    if (answer === defaultAnswer) answers.delete(question)
    else answers.set(question, answer)
    return answer
  }
  // For a long secret that is pasted: the user sees it, but it is not printed again
  const askForKey = async (question: string, defaultAnswer?: string): Promise<string> => {
    const answer = await dialog.ask(question, answers.has(question) ? asBefore : defaultAnswer)
    if (answer === defaultAnswer) answers.delete(question)
    else if (answer !== asBefore) answers.set(question, answer)
    return answers.get(question) ?? answer
  }
  const askForPassword = async (question: string): Promise<string> => {
    const answer = await dialog.askSecret(answers.get(question) ? `${question} [${asBefore}]` : question)
    if (answer !== '') answers.set(question, answer)
    return answers.get(question) ?? ''
  }
  return { ask, askForKey, askForPassword }
}

/** @param answers as for `questionsOf`. */
export async function askForDestinations(
  dialog: Dialog,
  answers: Map<string, string>,
  options: DestinationOptions = {},
): Promise<Destination[]> {
  const questions = questionsOf(dialog, answers)

  const choices = [...destinationKinds, 'nowhere']
  let choice: string
  do {
    const answer = await dialog.ask(`Where should notifications go? (${choices.join(', ')})`, answers.get('Where'))
    choice = answer.toLowerCase().replace('e-mail', 'email')
  } while (!choices.includes(choice))
  answers.set('Where', choice)
  if (choice === 'nowhere') return []
  if (choice === 'email') return [await askForMail(questions, options)]

  const destination = await askForService(choice, questions)
  const url = urlOf(destination)!
  const mayNeedProxy = options.asksHowToConnect === true && URL.canParse(url) && !isLoopbackUrl(url)
  return [throughProxy(destination, options.proxy ?? (mayNeedProxy ? await askForProxy(url, questions) : null))]
}

async function askForService(choice: string, { ask, askForKey, askForPassword }: Questions): Promise<Destination> {
  const service = notificationServices.find(({ flag }) => flag === choice)
  if (service !== undefined) {
    const value = await askForKey(capitalize(service.description))
    return { integration: service.integration, options: { [service.key]: value } }
  }
  if (choice === 'telegram') {
    const token = await askForKey('Token of the bot, from @BotFather')
    return telegramDestination(token, await ask('Numeric id of the chat'))
  }
  const url = await askForKey('URL of the topic, such as https://ntfy.sh/TOPIC')
  const token = await askForPassword('Access token, if the topic needs one')
  return ntfyDestination(url, token === '' ? null : { credentials: token })
}

async function askForMail(questions: Questions, options: DestinationOptions): Promise<Destination> {
  const { ask, askForPassword } = questions
  const to = await ask('To which address')
  if (options.hasMailServer === true) return { integration: 'email', options: { to } }

  const server = await ask('SMTP server', defaultMailServer)
  const userAnswer = await ask('User of the SMTP server, or - for none', '-')
  const user = userAnswer === '-' ? '' : userAnswer
  const password = user === '' ? '' : await askForPassword('Password')
  const from = await ask('Sender', defaultSender(user, to))

  const mayBeRelay = options.asksHowToConnect === true && !isOnThisMachine(smarthostOf(server))
  const security = mayBeRelay ? await askForMailSecurity(splitHostPort(server).host, questions) : {}
  return mailDestination({ to, server, user, from, security }, { auth_password: password }, options)
}

const capitalize = (text: string): string => text[0]!.toUpperCase() + text.slice(1)
