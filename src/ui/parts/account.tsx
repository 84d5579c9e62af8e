// The part of the header that shows who is signed in.
import { caller } from '../caller.ts'

export function Account() {
  if (caller === null) return null
  if (caller.credential === 'anonymous')
    return (
      <a class="account" href="login">
        Sign in
      </a>
    )
  return (
    <span class="account" title={`Rights: ${caller.rights.join(', ') || 'none'}`}>
      {caller.name} <span class="quiet">{caller.tenants?.join(', ')}</span>
    </span>
  )
}
