import { defineConfig } from 'vite'

// The admin page's timeline: one script, which Go puts into that page.
export default defineConfig({
  publicDir: false,
  build: {
    outDir: '../adminpage/dist',
    emptyOutDir: false,
    target: 'es2023',
    lib: { entry: '../adminpage/src/main.ts', formats: ['iife'], name: 'weftTimeline', fileName: () => 'timeline.js' },
  },
})
