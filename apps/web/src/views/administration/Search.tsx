import { Search as SearchIcon } from 'lucide-react';
import { Input } from '../../ui/Input';
import './search.css';

interface Props {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

export function Search({ label, value, onChange }: Props) {
  return (
    <label className="search">
      <SearchIcon aria-hidden />
      <Input
        type="search"
        aria-label={label}
        placeholder={label}
        value={value}
        onChange={(event) => onChange(event.target.value)}
        autoCapitalize="none"
        spellCheck={false}
      />
    </label>
  );
}
