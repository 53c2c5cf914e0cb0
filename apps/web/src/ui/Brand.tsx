import { useState } from 'react';
import { LOGO_ADDRESS } from '../api/site';
import { useSite } from '../state/site';
import { Logo } from './Icons';
import './brand.css';

/** The organisation's logo and name. `--brand-size` sets the height. */
export function Brand() {
  const { name, has_logo } = useSite();
  const [isBroken, setBroken] = useState(false);
  return (
    <span className="brand">
      {has_logo && !isBroken ? (
        <img src={LOGO_ADDRESS} alt="" onError={() => setBroken(true)} />
      ) : (
        name !== '' && <Logo />
      )}
      <span title={name}>{name || <span className="unseen">CloudSync</span>}</span>
    </span>
  );
}
