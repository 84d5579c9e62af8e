// The file of --objstore.config-file, in Thanos' format. Source: thanos-io/objstore client.BucketConfig,
// providers/s3.Config, providers/filesystem.Config.
import { quote } from '../../core/model/labels.ts'
import { isNull } from '../../core/yaml/scalar.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { baseDirectoryOf } from '../config-files.ts'
import {
  azureConfig,
  azureOptions,
  checkAzure,
  checkGcs,
  gcsConfig,
  gcsOptions,
  type AzureOptions,
  type GcsOptions,
} from './clouds.ts'
import {
  checkOci,
  checkSwift,
  ociConfig,
  ociOptions,
  swiftConfig,
  swiftOptions,
  type OciOptions,
  type SwiftOptions,
} from './oci-swift.ts'
import {
  bosConfig,
  bosOptions,
  checkBos,
  checkCos,
  checkObs,
  checkOss,
  checkS3,
  cosConfig,
  cosOptions,
  obsConfig,
  obsOptions,
  ossConfig,
  ossOptions,
  s3Config,
  s3Options,
  type S3Options,
} from './s3.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { field, Reader, struct, text, type Report, type Schema } from '../../core/schema/schema.ts'
import { neverExpandedWarnings, otherSyntaxWarnings } from '../../core/schema/variables.ts'

/** The kind `S3` includes other clouds with the same protocol. `prefix` is '' or ends with a slash. */
export type ObjstoreConfig =
  | Readonly<{ kind: 'FILESYSTEM'; directory: string; prefix: string }>
  | Readonly<{ kind: 'S3'; prefix: string } & S3Options>
  | Readonly<{ kind: 'GCS'; prefix: string } & GcsOptions>
  | Readonly<{ kind: 'AZURE'; prefix: string } & AzureOptions>
  | Readonly<{ kind: 'SWIFT'; prefix: string } & SwiftOptions>
  | Readonly<{ kind: 'OCI'; prefix: string } & OciOptions>

const filesystemConfig = struct('filesystem.Config', { directory: field(text()) })

const common = { type: field(text()), prefix: field(text()) }
type ReadCloud = (root: Parameters<Schema<unknown>['read']>[0], reader: Reader) => ObjstoreConfig | null

/**
 * Returns the function that reads the file of one kind. It reads the key `config` by the schema `section`, checks the
 * value, and converts it with `options`. Its result is null if there are problems.
 */
function cloud<Section extends object, Options extends object, Kind extends string>(
  kind: Kind,
  section: Schema<Section> & { defaults(): Section },
  check: (value: Section, report: Report) => void,
  options: (value: Section) => Options,
): (...args: Parameters<ReadCloud>) => Readonly<{ kind: Kind; prefix: string } & Options> | null {
  const file = struct('client.BucketConfig', { ...common, config: field(section, section.defaults()) })
  return (root, reader) => {
    const value = file.read(root, reader, '')
    if (value === undefined) return null
    check(value.config, (where, message) =>
      reader.problemIn(value, ['config', ...(typeof where === 'string' ? [where] : (where ?? []))], message),
    )
    return reader.problems.length > 0
      ? null
      : Object.freeze({ kind, prefix: prefixOf(value.prefix), ...options(value.config) })
  }
}

const clouds: Readonly<Record<string, ReadCloud>> = {
  S3: cloud('S3', s3Config, checkS3, s3Options),
  GCS: cloud('GCS', gcsConfig, checkGcs, gcsOptions),
  AZURE: cloud('AZURE', azureConfig, checkAzure, azureOptions),
  SWIFT: cloud('SWIFT', swiftConfig, checkSwift, swiftOptions),
  COS: cloud('S3', cosConfig, checkCos, cosOptions),
  ALIYUNOSS: cloud('S3', ossConfig, checkOss, ossOptions),
  BOS: cloud('S3', bosConfig, checkBos, bosOptions),
  OCI: cloud('OCI', ociConfig, checkOci, ociOptions),
  OBS: cloud('S3', obsConfig, checkObs, obsOptions),
}

/** For these types, Thanos ignores unknown keys in the section `config`. */
const lenientTypes = ['COS', 'ALIYUNOSS', 'BOS', 'OCI', 'FILESYSTEM']

/** If `config` is not null, `problems` are only warnings about unknown keys that were ignored. */
type Parsed = Readonly<{ config: ObjstoreConfig | null; problems: readonly ConfigProblem[] }>

/** Parses the text of such a file and finds all its problems at once. `warnings` are about variables. */
export function parseObjstoreConfig(source: string, path: string): Parsed & Readonly<{ warnings: readonly string[] }> {
  const tree = parseYaml(source, path)
  if (tree.problems.length > 0) return { config: null, problems: tree.problems, warnings: [] }
  const { root } = tree
  const type = root.kind === 'map' ? root.pairs.find(({ key }) => key.text === 'type')?.value : undefined
  const kind = type?.kind === 'scalar' && !isNull(type) ? type.text.toUpperCase() : ''
  const readWith = ({ ignoreUnknown }: Readonly<{ ignoreUnknown: boolean }>) => {
    const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path), ignoreUnknown })
    const parsed = read(kind, root, type ?? root, reader)
    return { ...parsed, warnings: [...neverExpandedWarnings(source, path), ...otherSyntaxWarnings(reader)] }
  }
  // If the strict reading fails only within `config`, a lenient type is read again. The first problems become warnings.
  const strict = readWith({ ignoreUnknown: false })
  const mayBeIgnored =
    lenientTypes.includes(kind) && strict.problems.every((problem) => problem.path.startsWith('config.'))
  return strict.config === null && mayBeIgnored
    ? { ...strict, config: readWith({ ignoreUnknown: true }).config }
    : strict
}

/** @param type the value of the key `type`, for the position of a problem. */
function read(kind: string, root: YamlNode, type: YamlNode, reader: Reader): Parsed {
  const refuse = (): Parsed => ({ config: null, problems: reader.problems })
  if (kind === 'FILESYSTEM') {
    const file = struct('client.BucketConfig', { ...common, config: field(filesystemConfig) })
    const value = file.read(root, reader, '')
    if (value !== undefined && value.config.directory === '')
      reader.problemIn(value, 'config', 'missing directory for filesystem bucket')
    if (value === undefined || reader.problems.length > 0) return refuse()
    return {
      config: Object.freeze({ kind, directory: value.config.directory, prefix: prefixOf(value.prefix) }),
      problems: [],
    }
  }
  const readCloud = clouds[kind]
  if (readCloud !== undefined) {
    const config = readCloud(root, reader)
    return config === null ? refuse() : { config, problems: [] }
  }
  reader.problem(
    type.at,
    'type',
    `bucket with type ${quote(kind)} is not supported: ${Object.keys(clouds).join(', ')} and FILESYSTEM are`,
  )
  return refuse()
}

function prefixOf(prefix: string): string {
  const bare = prefix.replace(/^\/+|\/+$/g, '')
  return bare === '' ? '' : `${bare}/`
}
