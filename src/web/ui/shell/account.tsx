// The part of the navigation that shows who is signed in, and the notice that this has changed.
import { useState } from 'preact/hooks'
import type { CallerData } from '../../../../protocols/http/caller.ts'
import { sendChange } from '../server/changes.ts'
import { caller } from '../server/caller.ts'
import { useApiState } from '../server/load.ts'
import { discardDrafts } from '../browser/drafts.ts'
import { useAddress } from '../navigation/address.ts'
import { leaveFor } from '../navigation/unsaved.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { Notice } from '../design/notice.tsx'
import { ReloadButton } from '../parts/reload-button.tsx'
import { CircleUser, LogIn, LogOut } from 'lucide'
import styles from './account.module.css'

export function Account() {
  const [hasFailed, setFailed] = useState(false)
  // The server has no access file, so there are no accounts
  if (caller === null) return null
  if (caller.credential === 'anonymous') return <SignIn />
  const signOut = (): void =>
    void sendChange('POST', 'logout').then(
      () => {
        discardDrafts()
        location.reload()
      },
      () => setFailed(true),
    )
  const name = `${caller.name} ${caller.tenants?.join(', ') ?? ''}`.trim()
  const signOutText = hasFailed ? 'Still signed in: try again' : 'Sign out'
  return (
    <>
      <LinkButton
        kind="plain"
        class={styles.account}
        icon={CircleUser}
        label={name}
        href="account"
        title={`Rights: ${caller.rights.join(', ') || 'none'}`}
      >
        <span>{name}</span>
      </LinkButton>
      {caller.credential === 'session' && (
        <Button
          kind="plain"
          class={styles.account}
          icon={LogOut}
          label={signOutText}
          onClick={() => leaveFor('logout', signOut)}
        >
          <span>{signOutText}</span>
        </Button>
      )}
    </>
  )
}

const accessOf = ({ rights, tenants }: CallerData): string => JSON.stringify([rights, tenants])

/** Pages offer the rights that the user had when they were loaded. Another tab may since have signed in anew. */
export function ChangedCaller() {
  const current = useApiState<CallerData>('api/promhive/caller', { everyMs: 15_000 }).answer?.data
  if (caller === null || current === undefined) return null
  const isSameUser = current.name === caller.name
  if (isSameUser && accessOf(current) === accessOf(caller)) return null

  const userText = current.name === '' ? 'You have signed out.' : `You are now signed in as ${current.name}.`
  return (
    <Notice>
      {isSameUser ? 'Your rights have changed.' : userText} <ReloadButton />
    </Notice>
  )
}

/** The login returns to the page that is shown. */
function SignIn() {
  const { page, parameters } = useAddress()
  const to = parameters.size === 0 ? `/${page}` : `/${page}?${parameters}`
  return (
    <LinkButton
      kind="plain"
      class={styles.account}
      icon={LogIn}
      label="Sign in"
      href={`login?${new URLSearchParams({ to })}`}
    >
      <span>Sign in</span>
    </LinkButton>
  )
}
