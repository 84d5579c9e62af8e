// The whole application for a user who may not read.
import { Notice } from '../design/notice.tsx'
import styles from '../main.module.css'
import AccountPage from '../pages/account.tsx'
import { caller } from '../server/caller.ts'
import { Account } from './account.tsx'
import { BareNavigation } from './navigation.tsx'

export const NoAccess = () => (
  <>
    <BareNavigation account={<Account />} />
    <div class={styles.page}>
      <main>
        <Notice>You are signed in as {caller?.name}, but may not read here. Ask an administrator for a grant.</Notice>
        <AccountPage />
      </main>
    </div>
  </>
)
