import { defineConfig } from 'vite'

// File names carry no hash: Go embeds the folder and answers with an ETag, so a
// stale copy is never used and two builds of one source are the same bytes.
// `public/placeholder.txt` is copied into every build, so emptying `dist` first
// keeps the one file there that the repository needs.
export default defineConfig({
  base: './',
  // The npm package is built from the binary, which embeds this page. So the page takes the browser module's source,
  // and supplies its dependencies.
  resolve: { tsconfigPaths: true, dedupe: ['@noble/hashes', 'dompurify', 'node-diff3'] },
  build: {
    outDir: 'dist',
    emptyOutDir: true,
    target: ['safari15.4', 'chrome109', 'firefox115'],
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
    license: { fileName: 'licenses.md' },
    rolldownOptions: {
      output: {
        entryFileNames: 'playground.js',
        chunkFileNames: 'playground-[name].js',
        assetFileNames: 'playground[extname]',
      },
    },
  },
  server: { proxy: { '/ws': { target: 'ws://127.0.0.1:8080', ws: true }, '/replay': { target: 'http://127.0.0.1:8080' } } },
})
