// Opens a bucket as the folder of the status page's files. Its configuration has secrets, so it is a file on each
// node, whose path no request can choose.
import { cacheControl } from '../../analysis/status-page/files/page-files.ts'
import { refusal } from '../../analysis/status-page/input.ts'
import type { Folder } from '../../analysis/status-page/publishing/stored-page.ts'
import type { ObjstoreConfig } from '../../config/objstore/config.ts'
import { utf8Bytes, utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { nodeClouds } from '../../core/ports/node/clouds/clouds.ts'
import { nodeKeys } from '../../core/ports/node/keys.ts'
import { uploadOf, type Bucket } from '../../storage/bucket/clients/bucket.ts'
import { objstoreConfigOf, openBucket } from '../../storage/bucket/clients/open.ts'
import type { BucketPorts } from '../../storage/bucket/clients/requests.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import type { Settings } from '../prometheus/settings.ts'

type Ports = Pick<BucketPorts, 'clock' | 'disk' | 'http'>

export async function openPageBucket(file: string, { flags }: Settings, given: Ports): Promise<Folder> {
  const userAgent = `Promhive/${buildInfo.version}`
  const ports = { ...given, clouds: nodeClouds(), keys: nodeKeys(), environment: process.env, userAgent }
  const readConfig = (path: string): ObjstoreConfig => objstoreConfigOf(decodeText(ports.disk.read(path)), path)
  if (!ports.disk.exists(file))
    throw new PromhiveError('BAD_REQUEST', `cannot publish to a bucket: describe it in ${file}`, {
      isUnconfigured: true,
    })

  const config = readConfig(file)
  if (config.kind === 'FILESYSTEM') throw refusal(`cannot use ${file}: for a directory, publish with --directory`)

  const { 'objstore.config': samplesText, 'objstore.config-file': samplesFile } = flags
  if (samplesText !== '' || samplesFile !== '') {
    const samples = samplesFile === '' ? objstoreConfigOf(samplesText, '--objstore.config') : readConfig(samplesFile)
    // Another prefix is not enough, because a whole bucket is easily made public
    if ((await nameOf(samples, ports)) === (await nameOf(config, ports)))
      throw refusal(`cannot use ${file}: that bucket has the server's samples, which must stay private. Use another`)
  }
  return folderOf(openBucket(config, ports))
}

/** Without the prefix. It sends no request. */
async function nameOf(config: ObjstoreConfig, ports: BucketPorts): Promise<string> {
  const bucket = openBucket({ ...config, prefix: '' }, ports)
  await bucket.close()
  return bucket.name
}

function folderOf(bucket: Bucket): Folder {
  return {
    name: bucket.name,
    async list() {
      for await (const page of bucket.list('')) if (page.length > 0) return page.map(({ key }) => key)
      return []
    },
    async read(name) {
      try {
        return utf8Text(await bucket.get(name))
      } catch (thrown) {
        if (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') return null
        throw thrown
      }
    },
    write: ({ name, contentType, text }) =>
      bucket.put(name, { ...uploadOf(utf8Bytes(text)), served: { contentType, cacheControl } }),
    remove: (name) => bucket.remove(name),
    close: () => bucket.close(),
  }
}
