// How to reach a channel: its proxy, or the encryption of a mail server. Few users need these questions, so they come
// only after a test could not connect.
import type { MailSecurity } from './mail-server.ts'
import { chooseProxy, fromEnvironment, hasEnvironmentProxy, type ProxyChoice } from './proxy.ts'

export type Questions = Readonly<{
  ask: (question: string, defaultAnswer?: string) => Promise<string>
  /** An earlier answer is offered without being printed. */
  askForKey: (question: string, defaultAnswer?: string) => Promise<string>
  askForPassword: (question: string) => Promise<string>
}>

/** Null for none. */
export async function askForProxy(url: string, { askForKey, askForPassword }: Questions): Promise<ProxyChoice | null> {
  const isInEnvironment = hasEnvironmentProxy(url, process.env)
  const variables = isInEnvironment ? `${fromEnvironment} for that of your environment, ` : ''
  const answer = await askForKey(`URL of a proxy, ${variables}or - for none`, '-')
  if (answer === '-') return null

  const { username = '', password = '' } = URL.parse(chooseProxy(answer, '', process.env)(url) ?? '') ?? {}
  const lacksPassword = username !== '' && password === ''
  return chooseProxy(answer, lacksPassword ? await askForPassword('Password of the proxy') : '', process.env)
}

export async function askForMailSecurity(host: string, { ask }: Questions): Promise<MailSecurity> {
  const choices = ['usual', 'own-certificate', 'any-certificate', 'none']
  let choice: string
  do choice = await ask(`Encryption of the SMTP server (${choices.join(', ')})`, 'usual')
  while (!choices.includes(choice))

  if (choice !== 'own-certificate') return { noTls: choice === 'none', insecure: choice === 'any-certificate' }
  const caFile = await ask("File with the server's certificate, or with its authority")
  const name = await ask('Name in that certificate', host)
  return { caFile, ...(name !== host && { name }) }
}
