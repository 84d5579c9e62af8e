// A directory as the folder of the page's files.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { replaceFileAsync, type Disk } from '../../../core/ports/disk.ts'
import type { Folder } from './stored-page.ts'

/** @param writer tells apart the nodes of a hive that share the directory. */
export function directoryFolder(disk: Disk, directory: string, writer: string): Folder {
  const pathOf = (name: string): string => `${directory}/${name}`
  const draft = pathOf(`.promhive-draft-${writer}`)
  return {
    name: directory,
    list: async () => disk.list(directory),
    read: async (name) => (disk.exists(pathOf(name)) ? utf8Text(disk.read(pathOf(name))) : null),
    async write({ name, text }) {
      disk.makeDirectory(directory)
      // Opening a draft that is a link would change the file to which it leads
      disk.remove(draft)
      await replaceFileAsync(disk, { path: pathOf(name), draft }, (file) => file.write(utf8Bytes(text), 0))
    },
    async remove(name) {
      const path = pathOf(name)
      // `remove` would take a directory with its contents
      if (disk.exists(path) && !disk.stat(path).isDirectory) disk.remove(path)
    },
    close: async () => {},
  }
}
