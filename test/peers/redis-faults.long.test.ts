// Each fault of a real Redis pages once, and resolves after its repair.
import { describeFaults } from '../support/databases/fault-suite.ts'
import { redisFaults } from '../support/databases/faults.ts'
import { redisPrograms } from '../support/databases/redis.ts'

describeFaults(redisFaults, redisPrograms)
