// The title, logo, link and time zone of the status page.
import { Pencil } from 'lucide'
import { useState } from 'preact/hooks'
import { statusPageLimits } from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { List } from '../../design/list.tsx'
import { verbatim } from '../targets/target-options.tsx'
import { ChangeDialog } from './change-dialog.tsx'
import { changePage, type SetupProps } from './requests.ts'
import styles from './status-page.module.css'

const { logoBytesMax, nameLengthMax } = statusPageLimits

export function Appearance({ setup, changed }: SetupProps) {
  const [isOpen, setOpen] = useState(false)
  const { title, link, logo, timezone } = setup.settings
  return (
    <section>
      <div class={styles.heading}>
        <h2>Appearance</h2>
      </div>
      <List class={styles.list}>
        <li>
          <span>
            {logo === '' ? <span class="quiet">No logo</span> : <img class={styles.logo} src={logo} alt="Logo" />}
          </span>
          <span class={styles.about}>
            <b>{title}</b>
            <span class={styles.detail}>{[link, `Times in ${timezone}`].filter(Boolean).join(', ')}</span>
          </span>
          <span class={styles.actions}>
            <Button kind="plain" icon={Pencil} label="Change the appearance" onClick={() => setOpen(true)} />
          </span>
        </li>
      </List>
      {isOpen && <AppearanceDialog {...{ setup, changed }} close={() => setOpen(false)} />}
    </section>
  )
}

/** One byte beyond the limit is enough for the server to refuse it. */
async function base64Of(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.slice(0, logoBytesMax + 1).arrayBuffer())
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
}

function AppearanceDialog({ setup: { settings }, changed, close }: SetupProps & { close: () => void }) {
  const [fields, setFields] = useState({ title: settings.title, link: settings.link, timezone: settings.timezone })
  const [file, setFile] = useState<File | undefined>()
  const [removesLogo, setRemovesLogo] = useState(false)
  const bound = (name: keyof typeof fields) => ({
    value: fields[name],
    onInput: ({ currentTarget }: { currentTarget: HTMLInputElement }) =>
      setFields({ ...fields, [name]: currentTarget.value }),
  })
  const send = async (): Promise<unknown> =>
    changePage('settings', { ...fields, ...(removesLogo && { logo: '' }), ...(file && { logo: await base64Of(file) }) })

  return (
    <ChangeDialog title="Appearance" action="Save" {...{ send, changed, close }}>
      <label>
        Title
        <input required maxLength={nameLengthMax} {...bound('title')} />
      </label>
      <label>
        Where the title leads (optional)
        <input type="url" placeholder="https://shop.example.org" {...verbatim} {...bound('link')} />
      </label>
      <label>
        Time zone
        <input required placeholder="Europe/Berlin" {...verbatim} {...bound('timezone')} />
      </label>
      <label>
        Logo: PNG, JPEG, WebP or SVG, up to {logoBytesMax >> 10} KiB
        <input
          type="file"
          accept="image/png,image/jpeg,image/webp,image/svg+xml"
          onChange={(event) => setFile(event.currentTarget.files?.[0])}
        />
      </label>
      {settings.logo !== '' && file === undefined && (
        <label>
          <input type="checkbox" checked={removesLogo} onChange={() => setRemovesLogo(!removesLogo)} />
          Remove the logo
        </label>
      )}
    </ChangeDialog>
  )
}
