// Entries that other software leaves in directories. They are neither data nor configuration.
import type { Disk } from './disk.ts'

const foreignPatterns = [
  /^(lost\+found|\.snapshots?|\.zfs|\.nfs[\da-f]+|\.fuse_hidden[\da-f]+|\.Trash-\d+)$/, // file systems
  /^(@eaDir|#recycle|#snapshot|\.@__thumb)$/, // Synology and QNAP
  /^(\.DS_Store|\.AppleDouble|\._.*|Thumbs\.db|desktop\.ini)$/, // macOS and Windows
  /^(\.#.*|#.*#|\..*\.sw[a-p])$/, // Emacs and Vim
]

export const isForeignFile = (name: string): boolean => foreignPatterns.some((pattern) => pattern.test(name))

/** Lists a directory of shards or chunk segments, without whatever else somebody has put there. */
export const listNumbered = (disk: Pick<Disk, 'list'>, path: string): string[] =>
  disk.list(path).filter((name) => /^\d+$/.test(name))
