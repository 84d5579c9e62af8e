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
import { rootPath } from '../places.ts'

/** The kind `S3` includes other clouds with the same protocol. `prefix` is '' or ends with a slash. */
export type ObjstoreConfig =
  | Readonly<{ kind: 'FILESYSTEM'; directory: string; prefix: string }>
  | Readonly<{ kind: 'S3'; prefix: string } & S3Options>
  | Readonly<{ kind: 'GCS'; prefix: string } & GcsOptions>
  | Readonly<{ kind: 'AZURE'; prefix: string } & AzureOptions>
  | Readonly<{ kind: 'SWIFT'; prefix: string } & SwiftOptions>
  | Readonly<{ kind: 'OCI'; prefix: string } & OciOptions>

const filesystemConfig = struct('filesystem.Config', { directory: field(text()) })

const commonFields = { type: field(text()), prefix: field(text()) }
type ReadCloud = (root: YamlNode, reader: Reader) => ObjstoreConfig | null

/**
 * Returns the function that reads the file of one kind. It reads the key `config` by the schema `section`, checks the
 * value, and converts it with `toOptions`. Its result is null if there are problems.
 */
function cloudReader<Section extends object, Options extends object, Kind extends string>(
  kind: Kind,
  section: Schema<Section> & { defaults(): Section },
  check: (value: Section, report: Report) => void,
  toOptions: (value: Section) => Options,
): (root: YamlNode, reader: Reader) => Readonly<{ kind: Kind; prefix: string } & Options> | null {
  const file = struct('client.BucketConfig', { ...commonFields, config: field(section, section.defaults()) })
  return (root, reader) => {
    const value = file.read(root, reader, rootPath)
    if (value === undefined) return null

    check(value.config, (where, message) => {
      // `where` is a key of the section, a path in it, or null for the whole section
      const pathInSection = typeof where === 'string' ? [where] : (where ?? [])
      reader.problemIn(value, ['config', ...pathInSection], message)
    })
    if (reader.problems.length > 0) return null
    return Object.freeze({ kind, prefix: normalizePrefix(value.prefix), ...toOptions(value.config) })
  }
}

/** The reader for each value of the key `type`. Several types use the protocol of S3, and so get the kind `S3`. */
const cloudReaders: Readonly<Record<string, ReadCloud>> = {
  S3: cloudReader('S3', s3Config, checkS3, s3Options),
  GCS: cloudReader('GCS', gcsConfig, checkGcs, gcsOptions),
  AZURE: cloudReader('AZURE', azureConfig, checkAzure, azureOptions),
  SWIFT: cloudReader('SWIFT', swiftConfig, checkSwift, swiftOptions),
  COS: cloudReader('S3', cosConfig, checkCos, cosOptions),
  ALIYUNOSS: cloudReader('S3', ossConfig, checkOss, ossOptions),
  BOS: cloudReader('S3', bosConfig, checkBos, bosOptions),
  OCI: cloudReader('OCI', ociConfig, checkOci, ociOptions),
  OBS: cloudReader('S3', obsConfig, checkObs, obsOptions),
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
  const typeNode = root.kind === 'map' ? root.pairs.find(({ key }) => key.text === 'type')?.value : undefined
  const kind = typeNode?.kind === 'scalar' && !isNull(typeNode) ? typeNode.text.toUpperCase() : ''
  const readWith = ({ ignoreUnknown }: Readonly<{ ignoreUnknown: boolean }>) => {
    const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path), ignoreUnknown })
    const parsed = readBucket(kind, root, typeNode ?? root, reader)
    return { ...parsed, warnings: [...neverExpandedWarnings(source, path), ...otherSyntaxWarnings(reader)] }
  }

  // If a lenient type has problems only within `config`, read it again, and ignore unknown keys. If that succeeds, the
  // problems of the first reading are only warnings
  const strict = readWith({ ignoreUnknown: false })
  const mayBeIgnored =
    lenientTypes.includes(kind) && strict.problems.every((problem) => problem.path.startsWith('config.'))
  if (strict.config !== null || !mayBeIgnored) return strict
  return { ...strict, config: readWith({ ignoreUnknown: true }).config }
}

/** @param typeNode the value of the key `type`, for the position of a problem. */
function readBucket(kind: string, root: YamlNode, typeNode: YamlNode, reader: Reader): Parsed {
  const refuse = (): Parsed => ({ config: null, problems: reader.problems })
  if (kind === 'FILESYSTEM') {
    const file = struct('client.BucketConfig', { ...commonFields, config: field(filesystemConfig) })
    const value = file.read(root, reader, rootPath)
    if (value !== undefined && value.config.directory === '')
      reader.problemIn(value, 'config', 'missing directory for filesystem bucket')
    if (value === undefined || reader.problems.length > 0) return refuse()
    return {
      config: Object.freeze({ kind, directory: value.config.directory, prefix: normalizePrefix(value.prefix) }),
      problems: [],
    }
  }

  const readCloud = cloudReaders[kind]
  if (readCloud !== undefined) {
    const config = readCloud(root, reader)
    return config === null ? refuse() : { config, problems: [] }
  }

  reader.problem(
    typeNode.at,
    'type',
    `bucket with type ${quote(kind)} is not supported: ${Object.keys(cloudReaders).join(', ')} and FILESYSTEM are`,
  )
  return refuse()
}

/** Turns `/a/b` into `a/b/`. An empty prefix stays empty. */
function normalizePrefix(prefix: string): string {
  const bare = prefix.replace(/^\/+|\/+$/g, '')
  return bare === '' ? '' : `${bare}/`
}
