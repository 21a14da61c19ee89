// The tools are installed in .venv, and only CommonJS looks for modules in NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");
const { exclude } = require("./tsconfig.json");

const exempt = exclude.map((path) => path.replace("../../", ""));

module.exports = [
  { ignores: ["**/.*/", "_build/", "build/", ...exempt] },
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
  // Pyodide runs on Safari 16.4, so the site must too.
  { rules: { "no-restricted-properties": ["error", { property: "checkVisibility", message: "It needs Safari 17.4." }] } },
  { files: ["**/*.js"], languageOptions: { sourceType: "script" } },
  { files: ["**/*.mjs"], languageOptions: { globals: globals.nodeBuiltin } },
];
