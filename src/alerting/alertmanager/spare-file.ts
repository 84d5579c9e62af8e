// Takes the changes of a state file (state-file.ts) while the disk is full, so that a restart neither loses nor repeats
// a page. `‹file›.spare` is filled with zeros in advance, and is then only overwritten, which needs no free space.
// Deleting a reserve would not do: the program that has filled the disk would take that space too.
//
// The file has two halves, each a sequence of frames. When one is full, the next generation begins in the other one,
// so a crash during that write leaves the previous generation intact:
//
//   generation 0    │ changes │ changes │ …        continues the state file
//   generation 1…   │ whole state │ changes │ …    replaces it
//
//   frame           CRC-32C <4b> │ generation <4b> │ length <4b> │ messages, as in the state file
//
// Each checksum continues that of the state file. So the frames become invalid as soon as that file changes, also if
// another program changes it.
import { crc32c } from '../../core/base/crc32c.ts'
import { lackingBytes } from '../../core/ports/disk-reserve.ts'
import { directoryOf, type Disk, type DiskFile } from '../../core/ports/disk.ts'

export const spareSuffix = '.spare'

const fieldOffsets = { checksum: 0, generation: 4, length: 8 } as const
const headerBytes = 12
/** The size of the file for a state of up to a quarter of this. */
const fileBytesMin = 512 << 10
const fileBytesMax = 16 << 20
/** Each half has room for the whole state, and for as many bytes of changes. */
const fileBytesPerStateByte = 4

/** Where the next frame goes. `offset` counts from the start of the generation's half. */
type Position = Readonly<{ stateChecksum: number; generation: number; offset: number }>

export class SpareFile {
  readonly #disk: Disk
  readonly #path: string
  /** Null while the file has no valid frame. */
  #position: Position | null = null
  /** Whether the file may have other bytes than zeros. */
  #isDirty = false

  constructor(disk: Disk, statePath: string) {
    this.#disk = disk
    this.#path = statePath + spareSuffix
  }

  /** Returns the content of the state file with the changes from this one; null if there are none. */
  load(stateBytes: Uint8Array): Uint8Array | null {
    this.#position = null
    if (!this.#disk.exists(this.#path)) return null
    const bytes = this.#disk.read(this.#path)
    this.#isDirty = Buffer.compare(bytes, new Uint8Array(bytes.length)) !== 0
    if (!this.#isDirty) return null

    const stateChecksum = crc32c(stateBytes)
    const halfBytes = halfOf(bytes.length)
    const first = readHalf(bytes.subarray(0, halfBytes), stateChecksum)
    const second = readHalf(bytes.subarray(halfBytes), stateChecksum)
    const { generation, offset, parts } = first.generation > second.generation ? first : second
    if (parts.length === 0) return null

    this.#position = { stateChecksum, generation, offset }
    return Buffer.concat(generation === 0 ? [stateBytes, ...parts] : parts)
  }

  /** Empties the file, and enlarges it if the disk has room. To be called when the state file has all changes. */
  reset(stateSizeBytes: number): void {
    this.#position = null
    const wantedBytes = Math.min(Math.max(stateSizeBytes * fileBytesPerStateByte, fileBytesMin), fileBytesMax)
    const file = this.#disk.open(this.#path, 'append')
    try {
      const sizeBytes = file.size()
      if (this.#isDirty) {
        file.write(new Uint8Array(sizeBytes), 0)
        file.syncNow()
        this.#isDirty = false
      }
      if (sizeBytes < wantedBytes && this.#hasRoomFor(wantedBytes - sizeBytes)) enlarge(file, sizeBytes, wantedBytes)
    } finally {
      file.close()
    }
  }

  /** On a nearly full disk, new samples need the room. */
  #hasRoomFor(bytes: number): boolean {
    return lackingBytes(this.#disk, directoryOf(this.#path), { kind: 'addition', bytes }) === 0
  }

  /** Makes `append` continue a state file with this durable content. */
  begin(stateBytes: Uint8Array): void {
    if (this.#isDirty) this.reset(0)
    this.#disk.syncDirectory(directoryOf(this.#path))
    this.#position = { stateChecksum: crc32c(stateBytes), generation: 0, offset: 0 }
  }

  /**
   * Resolves when the changes are durable. Rejects if the disk fails, or if the state does not fit.
   * @param encodeAll returns the whole state before these changes.
   */
  async append(changes: readonly Uint8Array[], encodeAll: () => Iterable<Uint8Array>): Promise<void> {
    const file = this.#disk.open(this.#path, 'append')
    try {
      const halfBytes = halfOf(file.size())
      let position = this.#position!
      let frame = encodeFrame(changes, position, halfBytes)
      if (frame === null) {
        position = { ...position, generation: position.generation + 1, offset: 0 }
        frame = encodeFrame(chain(encodeAll(), changes), position, halfBytes)
      }
      if (frame === null) throw new Error(`cannot write ${this.#path}: no space left on device`)

      this.#isDirty = true
      file.write(frame, (position.generation % 2) * halfBytes + position.offset)
      await file.sync()
      this.#position = { ...position, offset: position.offset + frame.length }
    } finally {
      file.close()
    }
  }
}

const halfOf = (fileBytes: number): number => Math.floor(fileBytes / 2)

function* chain<T>(first: Iterable<T>, second: Iterable<T>): Iterable<T> {
  yield* first
  yield* second
}

function enlarge(file: DiskFile, fromBytes: number, toBytes: number): void {
  try {
    file.write(new Uint8Array(toBytes - fromBytes), fromBytes)
  } catch {
    // The last free bytes are left to others, and the next rewrite of the state file tries again
    file.truncate(fromBytes)
  }
}

/** Null if the frame does not fit into the rest of the half. */
function encodeFrame(messages: Iterable<Uint8Array>, position: Position, halfBytes: number): Uint8Array | null {
  const parts: Uint8Array[] = [new Uint8Array(headerBytes)]
  let frameBytes = headerBytes
  for (const message of messages) {
    frameBytes += message.length
    if (position.offset + frameBytes > halfBytes) return null
    parts.push(message)
  }

  const frame = Buffer.concat(parts)
  frame.writeUInt32BE(position.generation, fieldOffsets.generation)
  frame.writeUInt32BE(frameBytes - headerBytes, fieldOffsets.length)
  frame.writeUInt32BE(checksumOf(frame, position.stateChecksum), fieldOffsets.checksum)
  return frame
}

const checksumOf = (frame: Uint8Array, stateChecksum: number): number =>
  crc32c(frame, fieldOffsets.generation, frame.length, stateChecksum)

/** Reads up to the first frame that is invalid, or left from an earlier generation. Without any, `generation` is −1. */
function readHalf(half: Uint8Array, stateChecksum: number) {
  const view = new DataView(half.buffer, half.byteOffset, half.length)
  const parts: Uint8Array[] = []
  let generation = -1
  let offset = 0
  while (offset + headerBytes <= half.length) {
    const frameGeneration = view.getUint32(offset + fieldOffsets.generation)
    const frame = half.subarray(offset, offset + headerBytes + view.getUint32(offset + fieldOffsets.length))
    const isIntact = view.getUint32(offset + fieldOffsets.checksum) === checksumOf(frame, stateChecksum)
    if (!isIntact || (parts.length > 0 && frameGeneration !== generation)) break

    generation = frameGeneration
    parts.push(frame.subarray(headerBytes))
    offset += frame.length
  }
  return { generation, offset, parts }
}
