// Preloaded into a server: makes it believe that the machine has PRETENDED_CORES cores.
require('node:os').availableParallelism = () => Number(process.env.PRETENDED_CORES)
require('node:module').syncBuiltinESMExports()
