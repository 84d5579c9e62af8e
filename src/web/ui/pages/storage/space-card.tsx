// The data directory by the kind of its files, and the disk that it is on.
import type { SpaceKind, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { bytesText } from '../../parts/bytes-text.ts'
import styles from './disk-usage.module.css'

/** Dense blocks are in Promhive's own, smaller format, and plain blocks in that of Prometheus. */
const kindNames: Readonly<Record<SpaceKind, string>> = {
  denseBlocks: 'Dense blocks',
  blocks: 'Plain blocks',
  head: 'Head',
  log: 'Log',
  snapshots: 'Snapshots',
  bucketCache: 'Bucket cache',
  other: 'Other files',
}

export const usedBytesOf = ({ directory }: StorageData): number =>
  Object.values(directory.bytes).reduce((sum, bytes) => sum + bytes)

/** An entry of a legend: the kind's colour and its name. */
export const KindName = ({ kind }: { kind: SpaceKind }) => (
  <span class={styles.kind}>
    <i class={styles.fill} data-space={kind} /> {kindNames[kind]}
  </span>
)

export function SpaceCard({ data }: { data: StorageData }) {
  // `linkedBytes` is the part of the blocks that has other hard links
  const { bytes, linkedBytes, isComplete } = data.directory
  const kinds = (Object.keys(kindNames) as SpaceKind[]).filter((kind) => bytes[kind] > 0)
  return (
    <div class="box">
      <h3>Data directory</h3>
      <div class={styles.stack} aria-hidden="true">
        {kinds.map((kind) => (
          <i key={kind} class={styles.fill} data-space={kind} style={{ flexGrow: bytes[kind] }} />
        ))}
      </div>
      <dl class={styles.kinds}>
        {kinds.map((kind) => (
          <div key={kind}>
            <dt>
              <KindName kind={kind} />
            </dt>
            <dd class="number">{bytesText(bytes[kind])}</dd>
          </div>
        ))}
      </dl>
      <p class="hint small">
        {data.disk !== null && fullnessText(data.disk)}
        {linkedBytes > 0 &&
          ` Blocks share ${bytesText(linkedBytes)} with snapshots or a migrated Prometheus. Retention cannot free that space while they exist.`}
        {!isComplete && ' Some files are not counted, because they are unreadable or too many.'}
      </p>
    </div>
  )
}

/** Rounds up, as `df` does. */
function fullnessText({ usedBytes, freeBytes }: NonNullable<StorageData['disk']>): string {
  const usableBytes = usedBytes + freeBytes
  const percent = Math.ceil((100 * usedBytes) / usableBytes)
  return `The whole disk is ${percent} % full: ${bytesText(usedBytes)} of ${bytesText(usableBytes)}.`
}
