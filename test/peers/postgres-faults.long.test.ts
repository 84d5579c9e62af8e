// Each fault of a real PostgreSQL pages once, and resolves after its repair.
import { describeFaults } from '../support/databases/fault-suite.ts'
import { postgresFaults } from '../support/databases/faults.ts'
import { postgresPrograms } from '../support/databases/postgres.ts'

// With its own `for` of 15 minutes, which the unit tests check, this alert would take over 20 to fire and resolve
describeFaults(postgresFaults, postgresPrograms, { PostgresSlotRetainsWal: '8m' })
