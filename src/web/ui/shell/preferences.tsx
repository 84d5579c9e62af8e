// Settings that are stored in the browser: theme, time zone, what the pages show, keys.
import { useState } from 'preact/hooks'
import { serves } from '../navigation/address.ts'
import { remembered } from '../browser/remembered.ts'
import { isOn, pageSizes, showAtMost, shownMax, switchTo, type Setting } from '../browser/settings.ts'
import { chooseZone } from '../text.ts'
import { chosenTheme, chooseTheme, type Theme } from '../browser/theme.ts'
import { Choice } from '../design/choices.tsx'
import { Fragment } from 'preact'
import { Dialog } from '../design/dialog.tsx'
import styles from './preferences.module.css'

export const keys: readonly (readonly [keys: string, what: string])[] = [
  ['Ctrl K', 'go to a page, a query, an alert or a metric'],
  ['/', 'type into the filter, or the expression'],
  ['g o', 'overview'],
  ['g q', 'query'],
  ['g e', 'explore'],
  ['g a', 'alerts'],
  ['g i', 'incidents'],
  ['g r', 'rules'],
  ['g t', 'targets'],
  ['g n', 'notifications'],
  ['g s', 'silences, or status'],
  ['?', 'this help'],
  ['Enter', 'run the expression; with Shift, a new line'],
  ['Tab', 'accept the selected suggestion'],
  ['Escape', 'stop the query'],
]

/** Switches for the pages of a Prometheus. */
const switches: readonly (readonly [Setting, string])[] = [
  ['history', 'Keep a history of queries'],
  ['completion', 'Autocomplete expressions'],
  ['linter', 'Mark errors in expressions'],
  ['warnings', 'Show warnings about results'],
  ['annotations', 'Show all annotations in the list of alerts'],
]

export function Preferences({ close }: { close: () => void }) {
  const [theme, setTheme] = useState(chosenTheme)
  const [zone, setZone] = useState(() => remembered('zone') ?? '')
  const [pageSize, setPageSize] = useState(shownMax)
  /** The browser's time zone, which the choice '' stands for. */
  const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone
  return (
    <Dialog title="Preferences" close={close}>
      <label class={styles.setting}>
        Theme
        <Choice
          value={theme}
          choose={(next) => {
            setTheme(next as Theme)
            chooseTheme(next as Theme)
          }}
          options={[
            ['', 'System'],
            ['light', 'Light'],
            ['dark', 'Dark'],
          ]}
        />
      </label>
      <label class={styles.setting}>
        Time zone
        <Choice
          value={zone}
          choose={(next) => {
            setZone(next)
            chooseZone(next)
          }}
          options={[['', `Browser (${browserZone})`], 'UTC', ...Intl.supportedValuesOf('timeZone')]}
        />
      </label>
      {serves === 'prometheus' && (
        <>
          {switches.map(([name, text]) => (
            <Switch key={name} name={name} text={text} />
          ))}
          <label class={styles.setting}>
            Alerts and rule groups on a page
            <Choice
              value={String(pageSize)}
              choose={(next) => {
                showAtMost(Number(next))
                setPageSize(shownMax())
              }}
              options={pageSizes.map(String)}
            />
          </label>
        </>
      )}
      <Switch name="letters" text="Single-key shortcuts" />
      <h3>Keyboard shortcuts</h3>
      <dl class={styles.keys}>
        {keys.map(([name, what]) => (
          <Fragment key={name}>
            <dt>
              <kbd>{name}</kbd>
            </dt>
            <dd>{what}</dd>
          </Fragment>
        ))}
      </dl>
    </Dialog>
  )
}

function Switch({ name, text }: { name: Setting; text: string }) {
  return (
    <label class={styles.switch}>
      <input
        type="checkbox"
        defaultChecked={isOn(name)}
        onChange={(event) => switchTo(name, event.currentTarget.checked)}
      />
      {text}
    </label>
  )
}
