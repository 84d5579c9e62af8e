// Files that contain only HTTP client settings, for the tools' --http.config.file.
import type { HttpClientOptions } from '../core/model/http-options.ts'
import { isNull } from '../core/yaml/scalar.ts'
import { parseYaml } from '../core/yaml/tree.ts'
import { httpClientConfig, toHttpClientOptions } from '../core/schema/http-client.ts'
import type { ConfigProblem } from '../core/schema/problem.ts'
import { baseDirectoryOf, readText } from './config-files.ts'
import type { ConfigFiles } from './config-files.ts'
import { Reader } from '../core/schema/schema.ts'
import { rootPath } from './places.ts'

/** Parses the file. Paths in it are relative to its directory. */
export function parseHttpClientConfig(
  path: string,
  files: Pick<ConfigFiles, 'readFile'>,
): { options: HttpClientOptions; problems: readonly [] } | { options: null; problems: readonly ConfigProblem[] } {
  const problems: ConfigProblem[] = []
  const source = readText(path, files, problems)
  if (source === null) return { options: null, problems }

  const tree = parseYaml(source, path)
  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path) })
  if (tree.problems.length > 0) return { options: null, problems: tree.problems }

  // An empty file gives the defaults. `read` reports its problems to `reader`
  const value = isNull(tree.root) ? httpClientConfig.defaults() : httpClientConfig.read(tree.root, reader, rootPath)
  if (value === undefined || reader.problems.length > 0) return { options: null, problems: reader.problems }
  return { options: toHttpClientOptions(value), problems: [] }
}
