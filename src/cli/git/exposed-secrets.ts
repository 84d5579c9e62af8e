// Finds the secrets that are written in the files which git gets.
import { dirname, resolve } from 'node:path'
import type { ConfigSource } from '../../config/config-files.ts'
import { loadConfig } from '../../config/prometheus-config.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { notIgnored } from './ignore-file.ts'
import { writtenSecrets } from './moved-secrets.ts'
import { allPrivatePaths } from './private-files.ts'

/** A sentence for each, which names its place and the remedy. */
export function exposedSecrets(flags: ServeFlags, source: ConfigSource, workingDirectory: string): string[] {
  const problems: string[] = []
  const advice = 'Put it into a file that .gitignore covers, and name that with the setting that ends in _file'

  const configFile = resolve(workingDirectory, flags['config.file'])
  const onWrittenSecrets = (paths: readonly string[]): void => {
    for (const path of paths) problems.push(`${configFile}: git would get the secret in ${path}. ${advice}`)
  }
  loadConfig(configFile, { ...source, expandsEnv: flags['config.expand-env'], agent: flags.agent, onWrittenSecrets })

  if (flags['alertmanager.config.file'] !== '') {
    const path = resolve(workingDirectory, flags['alertmanager.config.file'])
    for (const { line } of writtenSecrets(decodeText(source.readFile(path))))
      problems.push(
        `${path}:${line}: git would get this secret. \`promhive init --git\` moves it to a file, unless it is in a list or a block`,
      )
  }

  for (const path of notIgnored(dirname(configFile), allPrivatePaths(flags, source, workingDirectory)))
    problems.push(`git would get ${path}. \`promhive init --git\` adds it to .gitignore`)

  if (flags['cluster.nats'].split(',').some((url) => Boolean(URL.parse(url)?.password)))
    problems.push('git would get the password in --cluster.nats. Use --cluster.nats-password-file')
  if (flags['objstore.config'] !== '') problems.push('git would get --objstore.config. Use --objstore.config-file')
  return problems
}
