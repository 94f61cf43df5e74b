"""Records: choosing them, decoding and printing them, and writing them so that a later run can continue."""
