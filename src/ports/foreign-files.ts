// Entries that other software leaves in directories. They are neither data nor configuration.

const foreign = [
  /^(lost\+found|\.snapshots?|\.zfs|\.nfs[\da-f]+|\.fuse_hidden[\da-f]+|\.Trash-\d+)$/, // file systems
  /^(@eaDir|#recycle|#snapshot|\.@__thumb)$/, // Synology and QNAP
  /^(\.DS_Store|\.AppleDouble|\._.*|Thumbs\.db|desktop\.ini)$/, // macOS and Windows
  /^(\.#.*|#.*#|\..*\.sw[a-p])$/, // Emacs and Vim
]

export const isForeignFile = (name: string): boolean => foreign.some((pattern) => pattern.test(name))
