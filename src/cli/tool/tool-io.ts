// The I/O of the command-line tools: buffered output, files, standard input, progress reports, and the real adapters
// for clock, disk and network.
import { SharedWatches } from '../../ingest/discovery/kubernetes/shared.ts'
import { nodeClouds } from '../../core/ports/node/clouds/clouds.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { nodePrograms } from '../../core/ports/node/programs.ts'
import { existsSync, readFileSync, statSync, writeSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { textOf, type TextSource } from '../../../protocols/exposition/pieces.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { nodeKeys } from '../../core/ports/node/keys.ts'
import { nodeRandom } from '../../core/ports/node/random.ts'
import { nodeResolver } from '../../core/ports/node/resolver.ts'
import { nodeSockets } from '../../core/ports/node/sockets.ts'
import { nodeWatcher } from '../../core/ports/node/watcher.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { BucketPorts } from '../../storage/bucket/clients/requests.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { ulidFrom } from '../../storage/tsdb/block/ulid.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import type { CheckIo } from './check/io.ts'
import { progressEvery, type Progress } from './progress.ts'
import { forTerminal } from './terminal-text.ts'

export type ToolIo = CheckIo &
  Readonly<{
    /** Writes text to standard output without a line feed. */
    write(text: string): void
    flush(): void
  }>

const stdoutDescriptor = 1
const stderrDescriptor = 2
const flushBytes = 1 << 16
/**
 * If the reader closes the pipe, as in `… | head`, a command still finishes its work and returns its own exit code. But
 * after this much discarded output it exits: only listings such as a dump print so much, and they have no other work.
 */
const discardedBytesMax = 4 << 20

/** Waits. Keeps the process alive meanwhile, unlike timers of the clock. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms))

/** Whether a person can probably read messages, and press keys. */
export const isInteractive = (): boolean => process.stdin.isTTY === true && process.stderr.isTTY === true

/**
 * Output is buffered, so that a dump of millions of lines does not need millions of writes. `flush` has to be called at
 * the end.
 */
export function toolIo(): ToolIo {
  // Makes this machine's time zone data available to the commands
  loadMachineZones()

  let buffered = ''
  let discardedBytes = 0
  const flush = (): void => {
    // Text is made safe for a terminal. Files and pipes get the exact text, because a dump must be read back
    const text = process.stdout.isTTY ? forTerminal(buffered) : buffered
    const isPipeOpen = writeAll(stdoutDescriptor, text)
    if (!isPipeOpen) discardedBytes += buffered.length
    if (discardedBytes > discardedBytesMax) process.exit(0)
    buffered = ''
  }

  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
  })

  const write = (text: string): void => {
    buffered += text
    if (buffered.length >= flushBytes) flush()
  }
  const printError = (line: string): void => {
    flush() // both streams may go to one terminal, so the order matters
    writeAll(stderrDescriptor, forTerminal(`${line}\n`))
  }

  return {
    flush,
    write,
    print: (line) => write(`${line}\n`),
    printError,
    // A pipe such as <(…) has no size, and is read to its end
    readFile: (path) =>
      path.startsWith('/dev/fd/') || path === '/dev/stdin' ? readFileSync(path) : nodeConfigFiles.readFile(path),
    glob: (pattern, warn = (warning) => printError(`  WARNING: ${warning}`)) => nodeConfigFiles.glob(pattern, warn),
    exists: existsSync,
    async readStdin() {
      const chunks: Buffer[] = []
      for await (const chunk of process.stdin) chunks.push(chunk as Buffer)
      return Buffer.concat(chunks)
    },
  }
}

/** Stays 0, so waiting for it to change always lasts until the timeout. */
const neverChanged = new Int32Array(new SharedArrayBuffer(4))
const fullPipeWaitMs = 2

function sleepSync(ms: number): void {
  Atomics.wait(neverChanged, 0, 0, ms)
}

/**
 * Writes everything, and waits while a pipe is full. Otherwise the rest would fill the memory, and would be lost at the
 * end of the process. Returns false if the reader has closed the pipe.
 */
function writeAll(descriptor: number, text: string): boolean {
  const bytes = Buffer.from(text)
  let offset = 0
  while (offset < bytes.length) {
    try {
      offset += writeSync(descriptor, bytes, offset)
    } catch (thrown) {
      const { code } = thrown as NodeJS.ErrnoException
      if (code === 'EPIPE') return false
      if (code !== 'EAGAIN') {
        if (descriptor === stdoutDescriptor)
          writeAll(stderrDescriptor, `cannot write the output: ${messageOf(thrown)}\n`)
        process.exit(1)
      }
      sleepSync(fullPipeWaitMs)
    }
  }
  return true
}

const userAgent = `promtool/${buildInfo.version}`

export const toolPorts = {
  clock: nodeClock(),
  clouds: nodeClouds(),
  disk: nodeDisk(),
  http: nodeHttp({ environment: process.env, userAgent }),
} as const

/** Ports for reading a bucket. `temporary` is the directory for fetched files. */
export function bucketPorts(): BucketPorts & Readonly<{ temporary: string }> {
  const temporary = `${tmpdir()}/promhive-bucket-${process.pid}`
  return {
    ...toolPorts,
    keys: nodeKeys(),
    environment: process.env,
    userAgent: `Promhive/${buildInfo.version}`,
    temporary,
  }
}

const progressMs = 2_000

/** Reports the progress of long work on standard error. */
export function progressOf(io: ToolIo): Progress {
  return progressEvery(progressMs, () => toolPorts.clock.monotonicMs(), io.printError)
}

/** Reports how many bytes of all have been transferred. */
export type ProgressBar = (doneBytes: number, totalBytes: number) => void

/** Draws a bar on a terminal; elsewhere, prints a line now and then. */
export function progressBar(io: ToolIo): ProgressBar {
  const width = 40
  const printProgressLine = progressOf(io)
  return (doneBytes, totalBytes) => {
    const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1)
    const percent = Math.floor((100 * doneBytes) / totalBytes)
    const text = `${percent} %, ${megabytes(doneBytes)} of ${megabytes(totalBytes)} MB`
    if (process.stderr.isTTY !== true) return printProgressLine(() => text)

    const bar = '#'.repeat(Math.floor((width * doneBytes) / totalBytes)).padEnd(width)
    const lineEnd = doneBytes === totalBytes ? '\n' : ''
    // The carriage return overwrites the previous bar
    writeAll(stderrDescriptor, `\r[${bar}] ${text}${lineEnd}`)
  }
}

/**
 * A file that is read in pieces. Files without a size, such as pipes, are read to their end. It stays open until the
 * process ends.
 */
export function textFile(path: string): TextSource {
  const { disk } = toolPorts
  return existsSync(path) && !statSync(path).isFile() ? textOf(readFileSync(path)) : disk.open(path, 'read')
}

const random = nodeRandom()
export function newUlid(): string {
  return ulidFrom(toolPorts.clock.nowMs(), Buffer.from(random.bytes(16)).toString('hex'))
}

export function discoveryPorts(): Omit<DiscoveryPorts, 'log' | 'metrics' | 'trouble'> {
  const adapters = { resolver: nodeResolver(), sockets: nodeSockets(), keys: nodeKeys(), watcher: nodeWatcher() }
  const kubernetes = new SharedWatches({ ...toolPorts, programs: nodePrograms() })
  return { ...toolPorts, ...adapters, kubernetes, userAgent, hostname: hostname(), environment: process.env }
}
