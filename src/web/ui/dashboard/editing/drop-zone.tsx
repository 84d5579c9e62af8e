// An area that takes a JSON file, by a drop or from the browser's file dialog.
import { Upload } from 'lucide'
import { useState } from 'preact/hooks'
import { Icon } from '../../design/icon.tsx'
import styles from './drop-zone.module.css'

/** A transparent file input covers the area, so the browser handles drops, clicks and keys. */
export function DropZone({ choose }: Readonly<{ choose: (file: File | undefined) => void }>) {
  const [fileName, setFileName] = useState('')
  const [isDraggedOver, setDraggedOver] = useState(false)
  const change = (file: File | undefined): void => {
    setFileName(file?.name ?? '')
    choose(file)
  }
  return (
    <label class={styles.zone} data-over={isDraggedOver || undefined}>
      <Icon of={Upload} />
      <b class="name">{fileName || 'Drop a JSON file here'}</b>
      <span class="quiet small">{fileName === '' ? 'or click to choose one' : 'Drop or choose another file'}</span>
      <input
        type="file"
        accept=".json,application/json"
        onChange={(event) => change(event.currentTarget.files?.[0])}
        onDragEnter={() => setDraggedOver(true)}
        onDragLeave={() => setDraggedOver(false)}
        onDrop={() => setDraggedOver(false)}
      />
    </label>
  )
}
