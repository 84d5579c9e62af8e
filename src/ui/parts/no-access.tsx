// The whole application for a user who may not read.
import AccountPage from '../pages/account.tsx'
import { caller } from '../server/caller.ts'
import { Account } from './account.tsx'

export const NoAccess = () => (
  <>
    <header>
      <strong>Promhive</strong>
      <span class="tools">
        <Account />
      </span>
    </header>
    <main>
      <p class="empty">You are signed in as {caller?.name}, but may not read here. Ask an administrator for a grant.</p>
      <AccountPage />
    </main>
  </>
)
