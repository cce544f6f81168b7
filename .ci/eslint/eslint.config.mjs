import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { files: ["browser/*.js"], languageOptions: { globals: globals.browser } },
  // The tests call probe from Go, and load axe-core into the page.
  { files: ["browser/page.js"], languageOptions: { globals: { axe: "readonly" } }, rules: { "no-unused-vars": ["error", { varsIgnorePattern: "^probe$" }] } },
  { files: ["node/*.js", "fixtures/*.{js,cjs}"], languageOptions: { sourceType: "commonjs", globals: globals.node } },
  { files: ["fixtures/*.mjs", "provider/*.mjs", "node/*.mjs"], languageOptions: { globals: globals.node } },
];
