import type { Disk } from './disk.ts'

/** The paths of all files in a directory and its subdirectories. */
export function filesBelow(disk: Disk, directory: string): string[] {
  return disk.list(directory).flatMap((name) => {
    const path = `${directory}/${name}`
    return disk.stat(path).isDirectory ? filesBelow(disk, path) : [path]
  })
}
