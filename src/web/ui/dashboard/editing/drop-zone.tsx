// An area that takes a JSON file, by a drop or from the browser's file dialog.
import { Upload } from 'lucide'
import { useState } from 'preact/hooks'
import { Icon } from '../../design/icon.tsx'
import styles from './drop-zone.module.css'

/** A transparent file input covers the area, so the browser handles drops, clicks and keys. */
export function DropZone({ choose }: Readonly<{ choose: (file: File | undefined) => void }>) {
  const [name, setName] = useState('')
  const [isOver, setOver] = useState(false)
  const change = (file: File | undefined): void => {
    setName(file?.name ?? '')
    choose(file)
  }
  return (
    <label class={styles.zone} data-over={isOver || undefined}>
      <Icon of={Upload} />
      <b class="name">{name || 'Drop a JSON file here'}</b>
      <span class="quiet small">{name === '' ? 'or click to choose one' : 'Drop or choose another file'}</span>
      <input
        type="file"
        accept=".json,application/json"
        onChange={(event) => change(event.currentTarget.files?.[0])}
        onDragEnter={() => setOver(true)}
        onDragLeave={() => setOver(false)}
        onDrop={() => setOver(false)}
      />
    </label>
  )
}
