import hooks from 'eslint-plugin-react-hooks';
import tseslint from 'typescript-eslint';

/** These never reject: a query keeps its failure for the view to show. */
const RELOADS = '/^(invalidateQueries|refetch|fetchNextPage|refresh|refreshFolders)$/';

export default tseslint.config(
  { ignores: ['dist', 'eslint.config.js', 'src/api/schema.ts'] },
  tseslint.configs.strictTypeChecked,
  hooks.configs.flat.recommended,
  {
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      '@typescript-eslint/no-confusing-void-expression': [
        'error',
        { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      '@typescript-eslint/no-unused-vars': [
        'error',
        { ignoreRestSiblings: true, varsIgnorePattern: '^_', argsIgnorePattern: '^_' },
      ],
      // TanStack Virtual triggers its own re-renders.
      'react-hooks/incompatible-library': 'off',
    },
  },
  {
    files: ['src/**/*.tsx', 'src/{ui,views}/**/*.ts'],
    ignores: ['src/ui/Input.tsx'],
    rules: {
      'no-restricted-syntax': [
        'error',
        {
          selector:
            'JSXOpeningElement[name.name=/^(input|textarea)$/]:not(:has(JSXAttribute[name.name="type"][value.value=/^(checkbox|radio|range|hidden)$/]))',
          message: 'Use Input or TextArea of ui/Input, whose text the browser does not save.',
        },
        {
          selector: `UnaryExpression[operator="void"]:not([argument.callee.name=${RELOADS}], [argument.callee.property.name=${RELOADS}])`,
          message: 'This would drop a failure. Use `act` of state/act, which shows it.',
        },
        {
          selector:
            'ExpressionStatement > CallExpression[callee.property.name=/^(catch|then)$/] > ArrowFunctionExpression[body.type="Identifier"][body.name="undefined"]',
          message: 'This would drop a failure. Use `act` of state/act, or `quietly` if that is meant.',
        },
      ],
    },
  },
);
