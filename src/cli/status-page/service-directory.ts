// Creates the directory of the status page for the service, whose user may not create one in /var/www.
import { chmodSync, chownSync, existsSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { serviceUidAt } from '../init/local-service.ts'
import type { ToolIo } from '../tool/tool-io.ts'

/** A web server must be able to read it, whatever root's umask is. */
const readableByAll = 0o755

function createDirectory(path: string): void {
  if (!existsSync(dirname(path))) createDirectory(dirname(path))
  mkdirSync(path)
  chmodSync(path, readableByAll)
}

/** Does nothing unless root addresses the service of this machine. An existing directory keeps its owner. */
export function prepareForService(directory: string, url: string, io: ToolIo): void {
  const uid = process.getuid?.() === 0 ? serviceUidAt(url, io) : null
  if (uid === null || existsSync(directory)) return
  createDirectory(directory)
  const keepGroup = -1
  chownSync(directory, uid, keepGroup)
}
