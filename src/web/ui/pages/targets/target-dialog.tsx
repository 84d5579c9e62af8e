// The dialog that adds or changes a machine or a check: one field, the result of a try, and then Save.
import { useState } from 'preact/hooks'
import type { AddedTarget, SavedTargets, TargetTrial } from '../../../../../protocols/http/targets/added-targets.ts'
import { useForm } from '../../browser/drafts.ts'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { useChange } from '../rules/use-change.ts'
import styles from './added-targets.module.css'
import {
  addTarget,
  changeTarget,
  emptyFields,
  settingsOf,
  tryTarget,
  filledOptions,
  type Fields,
} from './target-form.ts'
import { TargetOptions, verbatim } from './target-options.tsx'

const examples = [
  ['web1.example.org', 'a machine with exporters'],
  ['https://shop.example.org', 'a web site'],
  ['tcp://db1:5432', 'a port'],
  ['tls://mail.example.org:993', 'a port and its certificate'],
  ['ping://router', 'a ping'],
  ['cron://backup', 'a job that reports when it has run'],
] as const

export type Editing = Readonly<{
  /** The target to change; null to add one. */
  old: AddedTarget | null
  /** What the user has typed before it turned out that the target exists. */
  typed?: Partial<Fields>
}>

export type TargetDialogProps = Editing &
  Readonly<{
    /** Opens the dialog for another target. */
    edit: (editing: Editing) => void
    /** Called after each attempt to save, because a failure may mean that the list is outdated. */
    changed: () => void
    close: () => void
  }>

export function TargetDialog({ old, typed, edit, changed, close }: TargetDialogProps) {
  const draftKey = old === null ? 'target' : `target ${old.id} ${old.version}`
  const [fields, change, discard] = useForm<Fields>(draftKey, { ...emptyFields, ...old?.settings, ...typed })
  const [tried, setTried] = useState<Readonly<{ input: string; trial: TargetTrial }> | null>(null)
  const [saved, setSaved] = useState<SavedTargets | null>(null)
  const [renewsToken, setRenewsToken] = useState(false)
  const { isBusy, problem, run } = useChange()

  const settings = settingsOf(fields)
  const input = JSON.stringify(settings)
  // A result counts only for the input that was tried
  const trial = tried?.input === input ? tried.trial : null
  // A second Enter must not save a typing error
  const hasPassed = trial !== null && trial.problem === null && trial.conflict === null
  const tryText = trial === null ? 'Try' : 'Try again'
  const existing = trial?.conflict?.existing ?? null

  const editExisting = (target: AddedTarget): void => {
    discard()
    edit({ old: target, typed: filledOptions(settings) })
  }
  const discardAndClose = (): void => {
    discard()
    close()
  }
  const tryNow = async (): Promise<void> => {
    setTried(null)
    setTried({ input, trial: await tryTarget(settings, old) })
  }
  const save = async (passed: TargetTrial): Promise<void> => {
    const saving = old === null ? addTarget(settings, passed) : changeTarget(old, settings, passed, { renewsToken })
    const result = await saving.finally(changed)
    discard()
    const hasNews = result.targets.some(({ isNew, cronCommand }) => !isNew || cronCommand !== null)
    if (hasNews) setSaved(result)
    else close()
  }

  if (saved !== null) return <SavedDialog saved={saved} close={close} />
  return (
    <Dialog title={old === null ? 'Add a machine or a check' : `Change ${old.instance}`} close={discardAndClose}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          if (!isBusy) run(hasPassed ? () => save(trial) : tryNow)
        }}
      >
        <label>
          Host or URL
          <input
            required
            inputMode="url"
            {...verbatim}
            value={fields.target}
            onInput={(event) => change({ target: event.currentTarget.value })}
          />
        </label>
        {settings.target === '' ? <Examples /> : <TargetOptions fields={fields} change={change} old={old} />}
        {old?.kind === 'cron' && (
          <label>
            <input type="checkbox" checked={renewsToken} onChange={() => setRenewsToken(!renewsToken)} />
            Show a new command for the crontab. The present one stops working
          </label>
        )}
        <div class={styles.result} aria-live="polite">
          {isBusy && <p class="hint">{trial === null ? 'Trying …' : 'Saving …'}</p>}
          {trial !== null && <TrialResult trial={trial} />}
          <Problem text={problem} />
        </div>
        <DialogActions>
          <Button onClick={discardAndClose}>Cancel</Button>
          {hasPassed && (
            <Button disabled={isBusy} onClick={() => run(tryNow)}>
              Try again
            </Button>
          )}
          {trial !== null && trial.problem !== null && trial.conflict === null && (
            <Button disabled={isBusy} onClick={() => run(() => save(trial))}>
              Save anyway
            </Button>
          )}
          {existing !== null && <Button onClick={() => editExisting(existing)}>Change that one</Button>}
          <Button key="submit" type="submit" kind="primary" aria-busy={isBusy}>
            {hasPassed ? 'Save' : tryText}
          </Button>
        </DialogActions>
      </form>
    </Dialog>
  )
}

const Examples = () => (
  <dl class={styles.examples} aria-label="Examples">
    {examples.map(([example, meaning]) => (
      <div key={example}>
        <dt>
          <code>{example}</code>
        </dt>
        <dd>{meaning}</dd>
      </div>
    ))}
  </dl>
)

function TrialResult({ trial: { problem, conflict, targets, warnings } }: { trial: TargetTrial }) {
  if (conflict !== null) return <Notice>{conflict.problem}</Notice>

  const node = targets[0]?.node ?? null
  return (
    <>
      {problem === null ? (
        <Notice kind="good">
          {targets.map(({ instance, detail }) => (
            <div key={instance}>
              <b>{instance}</b>: {detail}
            </div>
          ))}
        </Notice>
      ) : (
        <Notice kind="bad">
          {problem.split('\n').map((line) => (
            <div key={line}>{line}</div>
          ))}
        </Notice>
      )}
      {node !== null && <Notice kind="info">This address means the machine of the node {node}.</Notice>}
      <Warnings texts={warnings} />
    </>
  )
}

const Warnings = ({ texts }: { texts: readonly string[] }) => texts.map((text) => <Notice key={text}>{text}</Notice>)

function SavedDialog({ saved: { targets, warnings }, close }: { saved: SavedTargets; close: () => void }) {
  return (
    <Dialog title={targets.some(({ isNew }) => isNew) ? 'Saved' : 'Nothing has changed'} close={close}>
      <div class={styles.result}>
        {targets.map(({ instance, isNew, cronCommand }) => (
          <div key={instance}>
            <p>
              <b>{instance}</b> {isNew ? 'is saved.' : 'had been added before, and keeps its settings.'}
            </p>
            {cronCommand !== null && <CronCommand command={cronCommand} />}
          </div>
        ))}
        <Warnings texts={warnings} />
      </div>
      <DialogActions>
        <Button kind="primary" onClick={close}>
          Done
        </Button>
      </DialogActions>
    </Dialog>
  )
}

const CronCommand = ({ command }: { command: string }) => (
  <>
    <p>
      In the crontab, put a semicolon and this command after the job's own. Copy it now: its token cannot be shown
      again.
    </p>
    <pre class={styles.command}>{command}</pre>
    <CopyButton text={command} />
    <p class="hint">The job's machine must be able to reach that URL, which comes from --web.external-url.</p>
  </>
)
