// Each fault of a real PostgreSQL pages once, and resolves after its repair.
import { describeFaults } from '../support/databases/fault-suite.ts'
import { postgresFaults } from '../support/databases/faults.ts'
import { postgresPrograms } from '../support/databases/postgres.ts'

describeFaults(postgresFaults, postgresPrograms, {
  PostgresSlotRetainsWal: { for: '5m' },
  PostgresReplicaBehind: { keep_firing_for: '2m' },
})
