// Finds all files that a server's flags and configuration name. It reads the YAML without its schemas, so it also works
// on a configuration that is invalid, or of a newer release.
import { dirname, isAbsolute, resolve } from 'node:path'
import type { NamedPaths } from '../../../protocols/bus/member-messages.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { expandEnvironment, type Environment } from '../../core/yaml/environment.ts'
import { isNull } from '../../core/yaml/scalar.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { secretReferencesIn } from '../alertmanager/secret-files.ts'
import type { ConfigFiles } from '../config-files.ts'
import { secretSuffix, targetDirectories } from '../init-layout.ts'
import type { ServeFlags } from '../serve-flags.ts'

const yamlFlags = [
  'config.file',
  'alertmanager.config.file',
  'web.config.file',
  'alertmanager.web.config.file',
  'pushgateway.web.config.file',
  'web.access.file',
  'storage.limits.file',
  'storage.retention.file',
  'objstore.config-file',
  'kubernetes.monitors.kubeconfig-file',
] as const
const directoryFlags = ['web.console.templates', 'web.console.libraries', 'web.user-assets', 'web.dashboards'] as const

/** The flags that name files which the server reads. */
export const pathFlags: readonly string[] = [...yamlFlags, ...directoryFlags]

/** Matches the names of maps whose keys the user chooses. Such maps are skipped: a label `log_file` names no file. */
const freeFormKey = /(^|_)(labels|annotations|params|details|fields|match|match_re|payload|users)$|^headers$/

/** A text in a YAML file, with its key and the key of the section around it. */
type Setting = Readonly<{ parent: string; key: string; text: string }>

/** @param workingDirectory where relative paths in flags begin. Without it, they are skipped. */
export function namedPaths(
  flags: ServeFlags,
  source: ConfigFiles,
  env: Environment,
  workingDirectory?: string,
): NamedPaths {
  const pathsByKind: Record<keyof NamedPaths, string[]> = { files: [], certificates: [], globs: [], logs: [] }
  // For a service, relative paths lead into its data directory
  const absolutePathsIn = (names: readonly (keyof ServeFlags)[]): string[] =>
    names
      .flatMap((name) => [flags[name]].flat().map(String))
      .filter((path) => isAbsolute(path) || (path !== '' && workingDirectory !== undefined))
      .map((path) => resolve(workingDirectory ?? '/', path))

  // The loop also visits the scrape_config_files that it adds to this set
  const yamlFiles = new Set(absolutePathsIn(yamlFlags))
  for (const file of yamlFiles) {
    pathsByKind.files.push(file)
    // A file that is missing or damaged counts as empty
    const text = unlessUnusable(() => decodeText(source.readFile(file))) ?? ''
    const written = parseYaml(text, file)
    const { root } = flags['config.expand-env'] ? finishSteps(expandEnvironment(written, { file, env })) : written

    // These may also be in a map with free keys
    for (const { value } of secretReferencesIn(root)) pathsByKind.files.push(resolve(dirname(file), value.text))
    for (const setting of settingsIn(root)) {
      const kind = pathKindOf(setting)
      if (kind === null) continue
      const path = resolve(dirname(file), setting.text)
      pathsByKind[kind].push(path)
      // Only the labels in these files name the secrets of checks
      if (path.endsWith(`/${targetDirectories.checks}/*.yml`))
        pathsByKind.globs.push(`${dirname(path)}/*${secretSuffix}`)
      if (setting.key === 'scrape_config_files') for (const included of source.glob(path)) yamlFiles.add(included)
    }
  }

  const directoryGlobs = absolutePathsIn(directoryFlags).map((path) => `${path}/**/*`)
  return {
    files: [...new Set(pathsByKind.files)],
    certificates: [...new Set(pathsByKind.certificates)],
    globs: [...new Set([...pathsByKind.globs, ...directoryGlobs])],
    logs: [...new Set(pathsByKind.logs)].filter((path) => !path.startsWith('/dev/')),
  }
}

/** All paths that the server reads, with globs expanded. The paths need not exist, and may include directories. */
export function pathsToRead({ files, certificates, globs }: NamedPaths, { glob }: Pick<ConfigFiles, 'glob'>): string[] {
  return [...new Set([...files, ...certificates, ...globs.flatMap((pattern) => glob(pattern))])]
}

/** Null if the setting does not name a path. */
function pathKindOf({ parent, key }: Setting): keyof NamedPaths | null {
  if (['rule_files', 'scrape_config_files', 'templates'].includes(key)) return 'globs'
  if (key === 'files') return parent === 'file_sd_configs' ? 'globs' : 'files'
  if (key === 'cert_file' || key === 'key_file') return 'certificates'
  if (key.endsWith('_log_file')) return 'logs'
  return key.endsWith('_file') ? 'files' : null
}

/** All texts in `node`, which is the value of `key` in the section `parent`. The top level has neither name. */
function* settingsIn(node: YamlNode, parent = '', key = ''): Iterable<Setting> {
  if (node.kind === 'scalar') {
    if (node.text !== '' && !isNull(node)) yield { parent, key, text: node.text }
  } else if (node.kind === 'list') {
    for (const item of node.items) yield* settingsIn(item, parent, key)
  } else if (!freeFormKey.test(key)) {
    for (const pair of node.pairs) yield* settingsIn(pair.value, key, pair.key.text)
  }
}
