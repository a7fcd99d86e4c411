// ESLint runs in the repository's root, so that it can also check the VS Code extension's panel.

import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import typescript from 'typescript-eslint';

const globals = (names) => Object.fromEntries(names.split(' ').map((name) => [name, 'readonly']));

export default defineConfig(
    js.configs.recommended,
    { rules: { eqeqeq: 'error', 'no-eval': 'error', 'prefer-const': 'error' } },
    {
        files: ['**/*.ts', '**/*.tsx'],
        extends: [typescript.configs.strictTypeChecked],
        languageOptions: { parserOptions: { project: './tsconfig.json', tsconfigRootDir: import.meta.dirname } },
        rules: {
            '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
            '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
            'no-restricted-syntax': [
                'error',
                {
                    selector:
                        ':matches(Identifier, JSXIdentifier)[name=/^((inner|outer|insertAdjacent)HTML|dangerouslySetInnerHTML)$/]',
                    message: "A run's text is untrusted: never parse it as HTML.",
                },
            ],
        },
    },
    {
        // Tests and scripts run in Node.js, and pass functions to the browser.
        files: ['**/*.js'],
        languageOptions: {
            globals: globals(
                'console process URL performance document window DOMParser requestAnimationFrame getComputedStyle',
            ),
        },
    },
);
