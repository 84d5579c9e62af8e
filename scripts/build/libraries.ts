// Builds the libraries that other programs import: dist/lib/‹name›.cjs, with type declarations.
// Both `import` and `require` can load them on Node 22 and newer.
// Promhive itself does not need them.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { rolldown } from 'rolldown'

/** Files in src/library, with the names in `exports` of package.json. */
const libraries = ['client', 'exporter', 'prom-client'] as const

/** @param root of the repository. @param target directory to write, which must not exist. */
export async function buildLibraries(root: string, target: string): Promise<void> {
  const built = await rolldown({
    cwd: root,
    input: Object.fromEntries(libraries.map((name) => [name, join(root, `src/library/${name}.ts`)])),
    platform: 'node',
    logLevel: 'warn',
    checks: { eval: false },
    transform: { target: 'node22' },
  })
  await built.write({
    dir: target,
    format: 'cjs',
    exports: 'named',
    entryFileNames: '[name].cjs',
    chunkFileNames: 'parts/[name].cjs',
    // For `import * as`, Node finds a library's exported names by scanning its text. A package that is bundled into the
    // same file would add its own names, so packages get separate files.
    codeSplitting: {
      groups: [
        { name: 'yaml', test: /node_modules\/yaml\// },
        { name: 'codecs', test: /node_modules\/(protobufjs|long|snappyjs)\// },
      ],
    },
    comments: { legal: true, annotation: false, jsdoc: false },
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: true } },
  })
  await built.close()
  declareTypes(root, target)
}

/**
 * Writes the declarations of the libraries and of everything they refer to, with the extensions that belong to .cjs
 * files.
 */
function declareTypes(root: string, target: string): void {
  const draft = mkdtempSync(join(root, 'node_modules/.types-'))
  try {
    const options = {
      // What Node 22 has, so that the build fails if the libraries or their imports use a newer built-in
      lib: ['es2024', 'es2025.collection', 'es2025.iterator'],
      noEmit: false,
      declaration: true,
      emitDeclarationOnly: true,
      allowJs: false,
      checkJs: false,
      rootDir: root,
      outDir: join(draft, 'out'),
    }
    const entries = libraries.map((name) => join(root, `src/library/${name}.ts`))
    writeFileSync(
      join(draft, 'tsconfig.json'),
      JSON.stringify({ extends: join(root, 'tsconfig.json'), compilerOptions: options, files: entries, include: [] }),
    )
    execFileSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', draft], {
      stdio: ['ignore', 'inherit', 'inherit'],
    })
    // Copy only the declarations that the libraries import, directly or indirectly, and point their imports at .cjs
    const waiting = libraries.map((name) => join(draft, `out/src/library/${name}.d.ts`))
    const done = new Set<string>()
    for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
      if (done.has(path) || !existsSync(path)) continue
      done.add(path)
      const text = readFileSync(path, 'utf8').replace(
        /(from |import\()(['"])(\.[^'"]+)\.[tj]s\2/g,
        (_, how: string, quote: string, to: string) => {
          waiting.push(`${join(dirname(path), to)}.d.ts`)
          return `${how}${quote}${to}.cjs${quote}`
        },
      )
      const written = join(target, 'types', relative(join(draft, 'out'), path).replace(/ts$/, 'cts'))
      mkdirSync(dirname(written), { recursive: true })
      writeFileSync(written, text)
    }
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
}
