// Each fault of a real MariaDB or MySQL pages once, and resolves after its repair.
import { describeFaults } from '../support/databases/fault-suite.ts'
import { mysqlFaults } from '../support/databases/faults.ts'
import { mysqlPrograms } from '../support/databases/mysql.ts'

describeFaults(mysqlFaults, mysqlPrograms, { MysqlReplicaBehind: { keep_firing_for: '2m' } })
