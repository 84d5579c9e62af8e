// The part of the header that shows who is signed in.
import { useState } from 'preact/hooks'
import { sendChange } from '../server/changes.ts'
import { caller } from '../server/caller.ts'
import { discardDrafts } from '../browser/drafts.ts'
import { Button } from './elements.tsx'

export function Account() {
  const [hasFailed, setFailed] = useState(false)
  if (caller === null) return null
  if (caller.credential === 'anonymous')
    return (
      <a class="account" href="login">
        Sign in
      </a>
    )
  const signOut = (): void =>
    void sendChange('POST', 'logout').then(
      () => {
        discardDrafts()
        location.reload()
      },
      () => setFailed(true),
    )
  return (
    <>
      <a class="account" href="account" title={`Rights: ${caller.rights.join(', ') || 'none'}`}>
        {caller.name} <span class="quiet">{caller.tenants?.join(', ')}</span>
      </a>
      {caller.credential === 'session' && <Button onClick={signOut}>{hasFailed ? 'Still signed in: try again' : 'Sign out'}</Button>}
    </>
  )
}
